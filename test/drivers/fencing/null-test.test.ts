import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { scopeLabToHost } from '../../../src/config/lab.ts';
import { fenceVirtdDaemonInfo } from '../../../src/drivers/fencing/fence-virtd/index.ts';
import { runNullFenceTest } from '../../../src/drivers/fencing/null-test.ts';
import { parseLab } from '../../../src/labs/parse-lab.ts';
import { assertDefined } from '../../../src/util/assert-defined.ts';
import type { Argv, Host } from '../../../src/model/host.ts';

/* Runs the fence test in a guest whose TCP port is in use, on a host whose firewall has dropped packets. */

const lab = scopeLabToHost(parseLab('guests: [molly, frederick]', 'lab.yaml'));
const pair = { from: assertDefined(lab.guests[0], 'molly'), at: assertDefined(lab.guests[1], 'frederick') };
const portBusyResult = { code: 255, stdout: 'Failed to listen: Address already in use\nUnknown response (-1)\n' };
const successResult = { code: 1, stdout: 'Waiting for return value from XVM host\nOperation failed\n' };

/** Returns the diagnosed cause when `program` holds the port for the first `busyRuns` runs of fence_xvm. */
async function diagnoseBusyPort(program: string, busyRuns: number): Promise<string | undefined> {
  let runs = 0;
  const outputs: Readonly<Record<string, string>> = {
    'ss -atnp': `LISTEN 0 1 0.0.0.0:1229 0.0.0.0:* users:(("${program}",pid=7,fd=3))\n`,
    'iptables-save -c': '[5:500] -A INPUT -p udp -j DROP\n',
  };
  const host: Partial<Host> = {
    run: async (argv: Argv) => ({
      argv,
      ending: 'exited',
      stderr: '',
      ...(runs++ < busyRuns ? portBusyResult : successResult),
    }),
    read: async (argv: Argv) => ({ argv, code: 0, stdout: outputs[argv.join(' ')] ?? '', stderr: '' }),
  };
  const readLog = async () => (runs > busyRuns ? ['Request 0 seqno 1 domain frederick'] : []);

  const result = runNullFenceTest(fenceVirtdDaemonInfo, lab, () => host as Host, pair, undefined, readLog);
  await vi.runAllTimersAsync();
  return (await result).cause?.name;
}

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test('the fence test passes once the port is free', async () => {
  expect(await diagnoseBusyPort('fence_xvm', 3)).toBeUndefined();
});

test('blames the firewall if a fence_xvm process holds the port', async () => {
  expect(await diagnoseBusyPort('fence_xvm', Infinity)).toBe('host-firewall');
});

test('blames the port if another program holds it', async () => {
  expect(await diagnoseBusyPort('python3', Infinity)).toBe('guest-port-taken');
});
