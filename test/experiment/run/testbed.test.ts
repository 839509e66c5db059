import { expect, onTestFinished, test, vi } from 'vitest';
import { getDrivers } from '../../../src/drivers/index.ts';
import { parseLab } from '../../../src/labs/parse-lab.ts';
import { warnIfEmulated } from '../../../src/experiment/run/testbed.ts';
import type { LabContext } from '../../../src/labs/context.ts';

test.for([
  { accelerator: 'emulation', isEmulated: true },
  { accelerator: 'kvm', isEmulated: false },
] as const)('guests with the accelerator $accelerator are emulated: $isEmulated', async (row) => {
  const lab = parseLab('guests: 2\nhypervisor: kvm', 'lab.yaml');
  const spy = vi.spyOn(getDrivers(lab).hypervisor, 'accelerator').mockResolvedValue(row.accelerator);
  onTestFinished(() => spy.mockRestore());
  const context = { lab, session: {}, hosts: { host: () => ({}) } } as unknown as LabContext;

  expect(await warnIfEmulated(context)).toBe(row.isEmulated);
});
