import { once } from 'node:events';
import * as fs from 'node:fs';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import lockScript from '../../src/hosts/lock.sh';
import { sh } from '../../src/model/sh.ts';
import { useLockFixture } from './lock-fixture.ts';

/* Tests the lab lock, with the local machine acting as dom0. */

const { at, open, lock, isAt, tail } = useLockFixture();

test('a run holds the lock while it waits for a killed run’s commands', async () => {
  fs.mkdirSync(at('run'));
  const leftoverCommand = execa('flock', ['-s', at('run/lab.lock.work'), 'tail', '-f', at('endless')], {
    reject: false,
  });
  await expect.poll(() => isAt('endless'), { timeout: 60_000 }).toBe(true);
  const messages: string[] = [];
  let isAcquired = false;

  const acquiring = lock(open(), messages).then(() => (isAcquired = true));

  await expect.poll(() => messages, { timeout: 60_000 }).toHaveLength(1);
  expect(messages[0]).toContain('a command from an interrupted run is still running on dom0 or in a guest');
  expect(await open().lockHolder('dom0', at('run/lab.lock'))).toBe('me, since noon');
  expect(isAcquired).toBe(false);
  process.kill(Number(tail()), 'SIGTERM');
  await leftoverCommand;
  await acquiring;
});

test('a cancelled command holds the work lock until it has ended, even if it ignores SIGTERM', async () => {
  const first = open();
  const heldLock = await lock(first);
  const stopped = first.host('dom0').run(['sh', '-c', `trap '' TERM; tail -f "$0"; true`, at('endless')]);
  await expect.poll(tail, { timeout: 60_000 }).toBeDefined();

  first.kill();
  await heldLock.release();
  await lock(open());

  expect(tail()).toBeUndefined();
  expect(await stopped).toMatchObject({ ending: 'cancelled' });
});

/** Starts a remote lock holder whose lock expires after the given number of seconds without a line on stdin. */
async function startRemoteHolder(expirySeconds: number) {
  const [program, ...args] = sh(
    lockScript,
    at('run/lab.lock'),
    at('run/lab.lock.work'),
    'far',
    '900',
    String(expirySeconds),
  );
  const holder = execa(program, args, { stdin: 'pipe' });
  await once(holder.stdout, 'data');
  return { holder };
}

test('the next run waits for the lock of a run that has gone silent', async () => {
  const { holder } = await startRemoteHolder(3);
  await lock(open());
  expect(fs.readFileSync(at('run/lab.lock'), 'utf8')).toBe('me, since noon');
  await holder;
});
