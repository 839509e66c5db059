import * as fs from 'node:fs';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { localChannel } from '../../src/hosts/channel.ts';
import { HostConnectionPool } from '../../src/hosts/connection-pool.ts';
import { LockHeldError, UnreachableError } from '../../src/model/errors.ts';
import { listChildPids } from '../processes.ts';
import { useLockFixture } from './lock-fixture.ts';

/* Tests the lab lock, with the local machine acting as dom0. */

const { opened, at, open, lock, isAt, tail } = useLockFixture();
const isFree = async () => (await execa('flock', ['-n', at('run/lab.lock'), 'true'], { reject: false })).exitCode === 0;
/** Starts a read that runs until it is killed. */
const startEndlessRead = (hosts: HostConnectionPool) => hosts.host('dom0').read(['tail', '-f', at('endless')]);

test('the lock is exclusive, identifies its holder and is free once released', async () => {
  const first = await lock(open());
  expect(fs.readFileSync(at('run/lab.lock'), 'utf8')).toBe('me, since noon');
  expect(await open().lockHolder('dom0', at('run/lab.lock'))).toBe('me, since noon');
  const second = lock(open());
  await expect(second).rejects.toThrow(LockHeldError);
  await expect(second).rejects.toThrow('the lab is locked by another run: me, since noon');
  await first.release();
  expect([await isFree(), fs.readFileSync(at('run/lab.lock'), 'utf8')]).toEqual([true, '']);
  expect(await open().lockHolder('dom0', at('run/lab.lock'))).toBeUndefined();
  const last = await lock(open());
  await last.release(true);
  await last.release();
  expect(fs.existsSync(at('run'))).toBe(false);
});

test('admitted runs take turns, and one that outlives the holder still keeps others out', async () => {
  const lockAs = (owner: string, keys?: readonly string[]) =>
    open().lock('dom0', at('run/lab.lock'), owner, () => {}, keys);
  const check = await lockAs('a check\nadmits k1');
  await expect(lockAs('a stranger', ['k2'])).rejects.toThrow(/another run: a check$/);
  const client = await lockAs('a client', ['k2', 'k1']);
  await expect(lockAs('another client', ['k1'])).rejects.toThrow(/another run: a client$/);

  await check.release();

  await expect(lockAs('a stranger')).rejects.toThrow(/another run: a client$/);
  await client.release();
  await (await lockAs('a stranger')).release(true);
  expect(fs.existsSync(at('run'))).toBe(false);
});

test('other users cannot open the lock files', async () => {
  fs.mkdirSync(at('run'));
  await lock(open());
  expect(['run/lab.lock', 'run/lab.lock.work'].map((name) => fs.statSync(at(name)).mode & 0o777)).toEqual([
    0o600, 0o600,
  ]);
});

test('the lock is released when its holder or connection goes away', async () => {
  const hosts = open();
  const heldLock = await lock(hosts);
  const lost = new Promise<void>((resolve) => heldLock.onLost(resolve));
  const holder = listChildPids(process.pid).find(
    (pid) => fs.existsSync(`/proc/${pid}/fd/9`) && fs.readlinkSync(`/proc/${pid}/fd/9`) === at('run/lab.lock'),
  );
  process.kill(Number(holder), 'SIGKILL');
  await lost;
  expect(await isFree()).toBe(true);
  for (const name of ['dom0', 'local'])
    await expect(hosts.host(name).run(['touch', at('changed')])).rejects.toThrow('lost the lock on the lab');
  expect(fs.existsSync(at('changed'))).toBe(false);
  // Closing the pool does not count as losing the lock.
  const other = open();
  let reported = false;
  (await lock(other)).onLost(() => (reported = true));
  await other.close();
  expect([await isFree(), reported]).toEqual([true, false]);
});

test('aborted reads do not release the lock, and terminate with it', async () => {
  const hosts = open();
  const heldLock = await lock(hosts);
  const slow = startEndlessRead(hosts);
  slow.catch(() => {});
  await expect.poll(() => isAt('endless'), { timeout: 60_000 }).toBe(true);
  hosts.kill();
  await expect(slow).rejects.toThrow(UnreachableError);
  expect((await hosts.host('dom0').read(['uname'])).code).toBe(0);
  expect(await isFree()).toBe(false);
  await heldLock.release();
  expect(await isFree()).toBe(true);
  await expect.poll(() => isAt('endless'), { timeout: 60_000 }).toBe(false);
});

test('the next run does not wait for a daemon that a command started', async () => {
  const first = open();
  const heldLock = await lock(first);
  const inBackground = ['setsid', '--fork', 'sh', '-c', 'exec "$@" < /dev/null > /dev/null 2>&1', 'sh'] as const;
  await first.host('dom0').run([...inBackground, 'tail', '-f', at('endless')]);
  await heldLock.release();
  const messages: string[] = [];
  await lock(open(), messages);
  await expect.poll(tail, { timeout: 60_000 }).toBeDefined();
  const daemon = tail();
  expect({ messages, isRunning: daemon !== undefined }).toEqual({ messages: [], isRunning: true });
  process.kill(Number(daemon), 'SIGTERM');
});

test('a remote run sends heartbeats, so the next run is refused', async () => {
  const remote = new HostConnectionPool({
    hosts: new Map([['dom0', async () => ({ ...localChannel, mayStall: true })]]),
  });
  opened.push(remote);
  const heldLock = await lock(remote);
  await expect(lock(open())).rejects.toThrow(/^the lab is locked by another run: me, since noon$/);
  expect(Number(fs.readFileSync(at('run/lab.lock.work'), 'utf8'))).toBeGreaterThan(0);
  await heldLock.release(true);
  expect(fs.existsSync(at('run'))).toBe(false);
});

test('a lock that cannot be created is reported with its path', async () => {
  fs.writeFileSync(at('run'), 'a file');
  const hosts = open();
  await expect(lock(hosts)).rejects.toThrow(`cannot acquire lock ${at('run/lab.lock')}: `);
  await expect(hosts.host('dom0').read(['uname'])).resolves.toMatchObject({ code: 0 });
});
