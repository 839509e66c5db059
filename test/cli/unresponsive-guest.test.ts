import { expect, test, vi } from 'vitest';
import { warnIfGuestUnresponsive } from '../../src/cli/remote-shell.ts';

const { readState, scan, printMessage } = vi.hoisted(() => ({
  readState: vi.fn(),
  scan: vi.fn(),
  printMessage: vi.fn(),
}));
vi.mock('../../src/drivers/index.ts', async (original) => ({
  ...(await original<object>()),
  getDrivers: () => ({ hypervisor: { readState } }),
}));
vi.mock('../../src/drivers/checks/addresses.ts', async (original) => ({
  ...(await original<object>()),
  scanGuestSshAddresses: scan,
}));
vi.mock('../../src/cli/layout.ts', async (original) => ({ ...(await original<object>()), printMessage }));

const guest = { name: 'molly', host: 'host', address: '10.0.0.2' };

test.each([
  ['is off', 'shut off', [], ['molly is powered off; to start it, run: lab up']],
  ['does not answer', 'running', [], ['molly is not responding yet; to investigate, run: lab console molly']],
  ['answers', 'running', [guest.address], []],
])('lab ssh warns only of a problem when the guest %s', async (_, state, answering, expected) => {
  printMessage.mockClear();
  readState.mockResolvedValue(state);
  scan.mockResolvedValue(new Set(answering));

  await warnIfGuestUnresponsive({ hosts: { host: () => ({}) }, lab: {} } as never, guest as never);

  expect(printMessage.mock.calls.map(([message]) => String(message))).toEqual(expected);
});
