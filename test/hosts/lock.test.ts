import { once } from 'node:events';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { localChannel } from '../../src/hosts/channel.ts';
import { LabHosts } from '../../src/hosts/lab-hosts.ts';
import lockScript from '../../src/hosts/lock.sh';
import { Held, Unreachable } from '../../src/model/errors.ts';
import { sh } from '../../src/model/sh.ts';
import { childrenOf, isRunning, processes } from '../processes.ts';

/* The lock of a lab. This machine plays dom0. */

let directory: string;
const opened: LabHosts[] = [];
const at = (name: string) => join(directory, name);
const open = () => {
  const hosts = new LabHosts({ hosts: new Map([['dom0', async () => localChannel]]) });
  opened.push(hosts);
  return hosts;
};
const lock = (hosts: LabHosts, said: string[] = []) =>
  hosts.lock('dom0', at('run/lab.lock'), 'me, since noon', (says) => said.push(says));
const isFree = async () => (await execa('flock', ['-n', at('run/lab.lock'), 'true'], { reject: false })).exitCode === 0;
/** A look that goes on until it is ended. */
const endless = (hosts: LabHosts) => hosts.host('dom0').read(['tail', '-f', at('endless')]);
const isAt = (name: string) => isRunning(at(name));
/** The process id of the `tail` that reads `endless`. Undefined if there is none. */
const tail = () => processes().find(({ command }) => command === `tail -f ${at('endless')}`)?.pid;

beforeEach(() => {
  directory = fs.mkdtempSync(join(tmpdir(), 'lab-lock-'));
  fs.writeFileSync(at('endless'), '');
});
afterEach(async () => {
  for (const hosts of opened.splice(0)) await hosts.close();
  fs.rmSync(directory, { recursive: true, force: true });
});

test('one at a time has it; it tells who, and is free when it is let go', async () => {
  const first = await lock(open());
  expect(fs.readFileSync(at('run/lab.lock'), 'utf8')).toBe('me, since noon');
  expect(await open().lockHolder('dom0', at('run/lab.lock'))).toBe('me, since noon');
  const second = lock(open());
  await expect(second).rejects.toThrow(Held);
  await expect(second).rejects.toThrow('another run holds the lab: me, since noon');
  await first.release();
  expect([await isFree(), fs.readFileSync(at('run/lab.lock'), 'utf8')]).toEqual([true, '']);
  expect(await open().lockHolder('dom0', at('run/lab.lock'))).toBeUndefined();
  const last = await lock(open());
  await last.release(true);
  await last.release();
  expect(fs.existsSync(at('run'))).toBe(false);
});

test('no other user can open the files of a lock', async () => {
  fs.mkdirSync(at('run'));
  await lock(open());
  expect(['run/lab.lock', 'run/lab.lock.work'].map((name) => fs.statSync(at(name)).mode & 0o777)).toEqual([
    0o600, 0o600,
  ]);
});

test('it goes with whoever held it, and with its connection', async () => {
  const hosts = open();
  const taken = await lock(hosts);
  const lost = new Promise<void>((resolve) => taken.onLost(resolve));
  const holder = childrenOf(process.pid).find(
    (pid) => fs.existsSync(`/proc/${pid}/fd/9`) && fs.readlinkSync(`/proc/${pid}/fd/9`) === at('run/lab.lock'),
  );
  process.kill(Number(holder), 'SIGKILL');
  await lost;
  expect(await isFree()).toBe(true);
  for (const name of ['dom0', 'local'])
    await expect(hosts.host(name).run(['touch', at('changed')])).rejects.toThrow('the lock of the lab was lost');
  expect(fs.existsSync(at('changed'))).toBe(false);
  // It was closed, not lost.
  const other = open();
  let told = false;
  (await lock(other)).onLost(() => (told = true));
  await other.close();
  expect([await isFree(), told]).toEqual([true, false]);
});

test('looks that are broken off leave it, and end with it', async () => {
  const hosts = open();
  const taken = await lock(hosts);
  const slow = endless(hosts);
  slow.catch(() => {});
  await expect.poll(() => isAt('endless'), { timeout: 60_000 }).toBe(true);
  hosts.kill();
  await expect(slow).rejects.toThrow(Unreachable);
  expect((await hosts.host('dom0').read(['uname'])).code).toBe(0);
  expect(await isFree()).toBe(false);
  await taken.release();
  expect(await isFree()).toBe(true);
  await expect.poll(() => isAt('endless'), { timeout: 60_000 }).toBe(false);
});

test('a run waits for what a killed run began, and is the holder meanwhile', { tags: 'slow' }, async () => {
  fs.mkdirSync(at('run'));
  const before = execa('flock', ['-s', at('run/lab.lock.work'), 'tail', '-f', at('endless')], { reject: false });
  await expect.poll(() => isAt('endless'), { timeout: 60_000 }).toBe(true);
  const said: string[] = [];
  let isTaken = false;

  const taken = lock(open(), said).then(() => (isTaken = true));

  await expect.poll(() => said, { timeout: 60_000 }).toHaveLength(1);
  expect(said[0]).toContain('one of its commands still runs on dom0');
  expect(await open().lockHolder('dom0', at('run/lab.lock'))).toBe('me, since noon');
  expect(isTaken).toBe(false);
  process.kill(Number(tail()), 'SIGTERM');
  await before;
  await taken;
});

test('the next run does not wait for a daemon that a command started', async () => {
  const first = open();
  const taken = await lock(first);
  const inBackground = ['setsid', '--fork', 'sh', '-c', 'exec "$@" < /dev/null > /dev/null 2>&1', 'sh'] as const;
  await first.host('dom0').run([...inBackground, 'tail', '-f', at('endless')]);
  await taken.release();
  const said: string[] = [];
  await lock(open(), said);
  await expect.poll(tail, { timeout: 60_000 }).toBeDefined();
  const daemon = tail();
  expect({ said, runs: daemon !== undefined }).toEqual({ said: [], runs: true });
  process.kill(Number(daemon), 'SIGTERM');
});

test(
  'the next run waits for a command that was stopped and has not ended yet',
  { tags: 'slow', timeout: 120_000 },
  async () => {
    const [first, said] = [open(), [] as string[]];
    const taken = await lock(first);
    const stopped = first.host('dom0').run(['sh', '-c', `trap '' TERM; tail -f "$0"; true`, at('endless')]);
    await expect.poll(tail, { timeout: 60_000 }).toBeDefined();
    first.kill();
    await taken.release();
    const next = lock(open(), said);
    await expect.poll(() => said, { timeout: 60_000 }).toHaveLength(1);
    process.kill(Number(tail()), 'SIGKILL');
    await Promise.all([stopped, next]);
  },
);

/** A run behind a network, whose lock ends after so many seconds without a line on stdin. */
async function remoteHolder(silence: number) {
  const [program, ...args] = sh(lockScript, at('run/lab.lock'), at('run/lab.lock.work'), 'far', '900', String(silence));
  const holder = execa(program, args, { stdin: 'pipe' });
  await once(holder.stdout, 'data');
  return { holder };
}

test('the next run waits for the lock of a run that has gone silent', { tags: 'slow' }, async () => {
  const { holder } = await remoteHolder(3);
  await lock(open());
  expect(fs.readFileSync(at('run/lab.lock'), 'utf8')).toBe('me, since noon');
  await holder;
});

test('a run behind a network gives signs of life, so that the next run is refused', async () => {
  const far = new LabHosts({ hosts: new Map([['dom0', async () => ({ ...localChannel, mayGoSilent: true })]]) });
  opened.push(far);
  const taken = await lock(far);
  await expect(lock(open())).rejects.toThrow(/^another run holds the lab: me, since noon$/);
  expect(Number(fs.readFileSync(at('run/lab.lock.work'), 'utf8'))).toBeGreaterThan(0);
  await taken.release(true);
  expect(fs.existsSync(at('run'))).toBe(false);
});

test('a lock that cannot be made is told by its path', async () => {
  fs.writeFileSync(at('run'), 'a file');
  const hosts = open();
  await expect(lock(hosts)).rejects.toThrow(`cannot take the lock ${at('run/lab.lock')}: `);
  await expect(hosts.host('dom0').read(['uname'])).resolves.toMatchObject({ code: 0 });
});
