import { expect, test } from 'vitest';
import { scopeLabToHost } from '../../../src/config/lab.ts';
import { fenceVirtdDriver } from '../../../src/drivers/fencing/fence-virtd/index.ts';
import { parseLab } from '../../../src/labs/parse-lab.ts';
import { command } from '../../../src/model/change.ts';
import type { HostReader } from '../../../src/model/host.ts';
import { assertDefined } from '../../../src/util/assert-defined.ts';

const lab = scopeLabToHost(parseLab('guests: [molly, frederick]', 'lab.yaml'));
const pair = { from: assertDefined(lab.guests[0], 'molly'), at: assertDefined(lab.guests[1], 'frederick') };

test.each([
  { outcome: 'reports a running guest', code: 0, isOk: true },
  { outcome: 'reports a powered-off guest', code: 2, isOk: true },
  { outcome: 'fails', code: 1, isOk: false },
  { outcome: 'times out', code: 124, isOk: false },
])('the fence test’s probe returns $isOk if the status request $outcome', async ({ code, isOk }) => {
  const guest = { read: async (argv) => ({ argv, code, stdout: '', stderr: '' }) } as HostReader;
  const verification = fenceVirtdDriver.verifyPath?.(lab, pair, command(['fence_xvm']));

  expect(await verification?.probe?.({ host: guest, on: () => guest })).toBe(isOk);
});
