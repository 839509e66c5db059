import { expect, test } from 'vitest';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { requireSupportedHostCpu } from '../../src/drivers/hypervisors/kvm/index.ts';
import type { HostReaders } from '../../src/model/step.ts';
import { canRunInContainers } from '../../src/drivers/driver-selection.ts';

test.each([
  ['guests: 2', true],
  ['hypervisor: kvm', true],
  ['disks: {data: {size: 1G}}', false],
  ['guests: {a: {disks: {data: {size: 1G}}}, b: {}}', false],
  ['fencing: {device: sbd}', false],
  ['cluster: {tieBreaker: quorum-disk}', false],
  ['hypervisor: xen\ntoolstack: xm', false],
])('whether containers can run %j', (source, expected) => {
  expect(canRunInContainers(parseLab(source, 'lab.yaml'))).toBe(expected);
});

test.each([true, false])('an arm64 host advises containers only if they can run the lab: %s', async (canRun) => {
  const readers = { host: { read: () => Promise.resolve({ stdout: 'aarch64\n' }) } } as unknown as HostReaders;

  const planning = requireSupportedHostCpu('lab up --hypervisor container')('host', canRun).plan(readers);

  const hint: unknown = expect.stringMatching(canRun ? /^to use containers/ : /^to use another machine/);
  await expect(planning).rejects.toMatchObject({ hint });
});
