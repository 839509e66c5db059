import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { applyChange } from '../../src/engine/apply.ts';
import { UnreachableError } from '../../src/model/errors.ts';
import type { CommandEnding, Host } from '../../src/model/host.ts';
import { planOnceOnlyCommand } from '../../src/steps/run-once.ts';

/* What lab does after a once-only command, by what it sees of the guest. test/real/containers/ reboots real ones. */

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'performance'] }));
afterEach(() => void vi.useRealTimers());

const id = 'a'.repeat(64);
const records = { done: `started ${id}\n${id}\n`, failed: `started ${id}\nfailed ${id}\n`, unknown: `started ${id}\n` };

/** A state of the guest. It is in its first boot unless the name says otherwise. */
type State = 'running' | 'stopping' | 'silent' | 'off' | 'starting' | 'starting again' | 'running again';

const reboot: State[] = ['stopping', 'stopping', 'silent', 'off', 'silent', 'starting again', 'running again'];
const lost: CommandEnding = { ending: 'lost', reason: 'the connection was lost', stop: () => Promise.resolve(true) };
const exit = (code: number): CommandEnding => ({ ending: 'exited', code });

/** Runs a command, after which the guest goes through `states`, one at each look. Returns where lab stopped looking. */
async function run(ending: CommandEnding, record: keyof typeof records, states: State[], signal?: AbortSignal) {
  let position = -1;
  const getState = () => (position < 0 ? 'running' : (states[Math.min(position, states.length - 1)] ?? ''));
  const answer = async <T>(value: T) => {
    if (['silent', 'off'].includes(getState())) throw new UnreachableError('a1', 'no route');
    return value;
  };
  const host = {
    name: 'a1',
    readFile: (path) => answer(Buffer.from(path === '/record' ? records[record] : `${getState().endsWith('again')}`)),
    read: (argv) => answer({ argv, code: getState() === 'stopping' ? 0 : 1, stdout: '', stderr: '' }),
    async run(argv) {
      position = 0;
      return { argv, stdout: '', stderr: '', ...ending };
    },
  } satisfies Partial<Host> as unknown as Host;
  const probes = {
    // Like RHEL 5's, this probe cannot tell that a shutdown has begun.
    hasBooted: () => answer(!getState().startsWith('starting')),
    isPoweredOn: async () => states[Math.min(position++, states.length - 1)] !== 'off',
  };
  const site = { key: 'setup.run', readers: { host, on: () => host }, probes };
  const change = planOnceOnlyCommand('/record', { id, text: 'prepare' }, { site });
  const applying = applyChange(change, host, () => {}, { signal }).catch((thrown: unknown) => thrown);
  await vi.runAllTimersAsync();
  return { error: await applying, state: getState() };
}

const asks = (message: RegExp) =>
  expect.objectContaining({
    message: expect.stringMatching(message) as string,
    hint: expect.stringMatching(/to run it again.*\nto mark it as done/) as string,
  }) as unknown;

describe('a command that has succeeded', () => {
  test('is followed by no wait if the guest stays up', async () => {
    expect(await run(exit(0), 'done', ['running', 'off'])).toEqual({ state: 'running', error: undefined });
  });

  test.for<[string, CommandEnding, State[]]>([
    ['lab sees the shutdown', exit(0), reboot],
    ['the guest is already down', exit(0), reboot.slice(2)],
    ['only the boot ID shows the reboot', exit(0), reboot.slice(-2)],
    ['the shutdown cuts the connection', lost, reboot],
    ['the shutdown kills the shell that reports it', { ending: 'signalled', signal: 'SIGTERM' }, reboot],
  ])('is followed by a wait for the next boot, and no question, if %s', async ([, ending, states]) => {
    expect(await run(ending, 'done', states)).toEqual({ state: 'running again', error: undefined });
  });

  test('is followed by a wait for a soft reboot, which keeps the boot ID', async () => {
    const states: State[] = ['stopping', 'silent', 'starting', 'running', 'off'];

    expect(await run(exit(0), 'done', states)).toEqual({ state: 'running', error: undefined });
  });

  test.for<[State, string]>([
    ['off', 'a1 has been off since it ran `prepare` from setup.run'],
    ['silent', 'a1 has not come back since it ran `prepare` from setup.run'],
  ])('fails the step if the guest stays %s', async ([state, message]) => {
    expect((await run(exit(0), 'done', ['stopping', state])).error).toMatchObject({ message });
  });

  test('is no longer waited for after Ctrl-C', async () => {
    const signal = AbortSignal.abort(new Error('interrupted'));

    expect(await run(exit(0), 'done', reboot, signal)).toEqual({ state: 'stopping', error: signal.reason as Error });
  });
});

describe('a command without a result', () => {
  test.for([lost, exit(143), exit(1)])('that ends with %j in a reboot is waited for, and lab asks', async (ending) => {
    const error = asks(/^a1 rebooted before `prepare` from setup.run had succeeded/);

    expect(await run(ending, 'unknown', reboot)).toEqual({ state: 'running again', error });
  });

  test('that was killed is reported with the question', async () => {
    expect((await run(exit(137), 'unknown', ['running'])).error).toEqual(asks(/exit code 137/));
  });

  test('may still be running if only the connection was lost', async () => {
    const { error } = await run(lost, 'unknown', ['silent', 'running']);

    expect(error).toMatchObject({ name: 'CommandLostError' });
  });
});

test('a command that fails by itself is reported without a question', async () => {
  expect((await run(exit(3), 'failed', ['running'])).error).toMatchObject({ code: 3, hint: undefined });
});
