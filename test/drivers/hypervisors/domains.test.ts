import { expect, test } from 'vitest';
import { getDrivers } from '../../../src/drivers/index.ts';
import { type DomainOperations, createDomainLifecycle } from '../../../src/drivers/hypervisors/domains.ts';
import type { Guest } from '../../../src/config/lab.ts';
import { command } from '../../../src/model/change.ts';
import { getErrorMessage } from '../../../src/model/errors.ts';
import type { HostReader } from '../../../src/model/host.ts';
import type { HostReaders, Task } from '../../../src/model/step.ts';
import { lab } from '../../simulator/world.ts';

const molly = lab.guests[0] as Guest;
const host = {
  name: 'host',
  read: async () => ({ code: 1, stdout: '', stderr: '' }),
  readFile: async () => undefined,
} as unknown as HostReader;
const readers = { host, on: () => host } as unknown as HostReaders;

/** Creates the lifecycle operations for a domain in the given state. */
const createLifecycle = (state: string | undefined) =>
  createDomainLifecycle({
    argv: (verb: string) => [verb],
    readState: async () => state,
    readOwner: async () => lab.name,
  } as unknown as DomainOperations);

async function describePlan(step: Task | undefined): Promise<string> {
  const plan = await Promise.resolve(step?.plan(readers)).catch(getErrorMessage);
  if (typeof plan === 'string') return plan;
  if (!plan) return '';
  return plan.map((change) => (change.is === 'command' ? change.argv.join(' ') : change.is)).join(', ');
}

// All states that `virsh list --all --managed-save` and `xm list` print.
test.each([
  // Columns: state, may write to the disk, may contact the guest, action on up, action on down.
  [undefined, true, false, 'start', ''],
  ['shut off', true, false, 'start', ''],
  ['saved', false, false, 'start', ''],
  ['saved to a file', false, false, 'molly is off because its state was saved to a file (virsh save)', ''],
  ['crashed', false, false, 'destroy, start', 'destroy'],
  ['paused', false, true, 'resume', 'destroy'],
  ['pmsuspended', false, true, 'dompmwakeup', 'dompmwakeup, shutdown'],
  ['in shutdown', false, true, 'wait', 'shutdown'],
  ['dying', false, true, 'wait', 'shutdown'],
  ['running', false, true, 'wait', 'shutdown'],
  ['idle', false, true, 'wait', 'shutdown'],
  ['a state of tomorrow', false, true, 'wait', 'shutdown'],
])(
  'a guest that is %s: disk writable: %s, contacted: %s, up: %s, down: %s',
  async (state, isOff, isRunning, up, down) => {
    const lifecycle = createLifecycle(state);
    expect(await lifecycle.isOff(readers, lab, molly)).toBe(isOff);
    expect(await lifecycle.isRunning(readers, molly)).toBe(isRunning);
    expect(
      await describePlan(lifecycle.boot(lab, molly, getDrivers(lab).system, command(lifecycle.argv('start', molly)))),
    ).toBe(up);
    expect(await describePlan(lifecycle.stop(lab, molly))).toBe(down);
  },
);

test.each(['saved to a file', 'paused'])('a guest that an unfinished save left %s is not booted', async (state) => {
  const boot = createLifecycle(state).boot(lab, molly, getDrivers(lab).system, command(['start']));
  const withMarker = { name: 'host', readFile: async () => Buffer.from('b') } as unknown as HostReader;

  await expect(boot.plan({ ...readers, host: withMarker })).rejects.toMatchObject({
    hint: 'to resume them, run: lab up',
  });
});
