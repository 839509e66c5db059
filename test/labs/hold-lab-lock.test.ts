import { describe, expect, test } from 'vitest';
import { withLabLock } from '../../src/labs/hold-lab-lock.ts';
import type { Session } from '../../src/labs/session.ts';
import { InterruptedError, LockHeldError } from '../../src/model/errors.ts';
import { listProcesses } from '../processes.ts';
import { createLabForExperiment } from './simulated-experiment.ts';

const changingCommands = [
  'up',
  'down',
  'destroy --yes',
  'snapshot delete check-1',
  'fault power molly',
  'fault end',
  'fault random',
  'fence-test',
  'test /bin/true',
];

describe('while an experiment holds the lock', () => {
  test('commands that change the lab exit with 4 and name it, and the others work', async () => {
    const { run, hold } = await createLabForExperiment();

    await hold(async () => {
      for (const command of changingCommands)
        expect(await run(command), command).toMatchObject({
          code: 4,
          stderr: expect.stringMatching(/locked by another run: lab check by \S+, pid \d+, since \S+\n {2}wait/),
        });
      for (const command of ['up --dry-run', 'snapshot list', 'fault', 'ssh molly -- true'])
        expect(await run(command), command).toMatchObject({ code: 0 });
      expect(await run('status')).toMatchObject({ code: 0, stdout: expect.stringContaining('lab check by') });
    });

    expect(await run('down')).toMatchObject({ code: 0 });
  });

  test('its own tests can change the lab, with a token that is in no command line', async () => {
    const { run, hold } = await createLabForExperiment();

    await hold(async (locked) => {
      for (const command of ['fault end', 'down', 'up', 'snapshot delete check-1'])
        expect(await run(command, locked), command).toMatchObject({ code: 0 });
      expect(JSON.parse((await run('status --json', locked)).stdout)).not.toHaveProperty('activeRun');
      const [token = ''] = locked.heldLock?.tokens ?? [];
      expect(listProcesses().filter(({ command }) => command.includes(token))).toEqual([]);
    });
  });

  test('an experiment within it keeps out the other tests, but not its own', async () => {
    const { run, hold } = await createLabForExperiment();

    await hold((outer) =>
      withLabLock(outer, { command: 'lab fault replay' }, async (inner) => {
        for (const command of ['up', 'fault end']) {
          expect((await run(command, outer)).stderr).toContain('locked by another run: lab fault replay by');
          expect(await run(command, inner)).toMatchObject({ code: 0 });
        }
      }),
    );
  });

  test("an earlier experiment's token is worthless", async () => {
    const { run, hold } = await createLabForExperiment();
    const earlier = await hold((locked) => Promise.resolve(locked));

    await hold(async () => expect(await run('up', earlier)).toMatchObject({ code: 4 }));

    expect(await run('up', earlier)).toMatchObject({ code: 0 });
  });
});

describe('an external test', () => {
  const external = { command: 'useLab()', kind: 'external-test' } as const;

  test('keeps out checks and tests, but not commands without a token', async () => {
    const { run, hold } = await createLabForExperiment();

    await hold(async () => {
      for (const command of ['fault end', 'down']) expect(await run(command), command).toMatchObject({ code: 0 });
      await expect(hold(async () => {})).rejects.toThrow(LockHeldError);
    }, external);
  });

  test('waits for its turn, or until Ctrl-C is pressed', async () => {
    const { session, hold } = await createLabForExperiment();
    const order: string[] = [];
    const startWaiting = (signal?: AbortSignal) => {
      const isWaiting = Promise.withResolvers<undefined>();
      const waiter: Session = { ...session, signal, onEvent: () => isWaiting.resolve(undefined) };
      const ended = withLabLock(waiter, external, () => Promise.resolve(order.push('second')));
      return isWaiting.promise.then(() => ({ ended }));
    };

    const second = await hold(async () => {
      const ctrlC = new AbortController();
      const [waiting, interrupted] = await Promise.all([startWaiting(), startWaiting(ctrlC.signal)]);
      ctrlC.abort();
      await expect(interrupted.ended).rejects.toThrow(InterruptedError);
      order.push('first');
      return waiting;
    }, external);
    await second.ended;

    expect(order).toEqual(['first', 'second']);
  });
});
