import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { describe, expect, onTestFinished, test } from 'vitest';
import { acquireHostLock } from '../../src/hosts/lock.ts';
import lockScript from '../../src/hosts/lock.sh';
import { ShellHost } from '../../src/hosts/shell-host.ts';
import { createGuestChannel } from '../../src/hosts/ssh.ts';
import { LockHeldError } from '../../src/model/errors.ts';
import { sh } from '../../src/model/sh.ts';
import { createTempDirectory } from '../cli/process.ts';
import { describeChannelConformance } from '../hosts/conformance.ts';
import { startSshd } from '../hosts/sshd.ts';
import { useRhel5Userland } from './userland.ts';

const { channel, host } = useRhel5Userland();

describe('hosts/supervisor.sh, hosts/sessions.sh and hosts/stop-command.sh', () => {
  describeChannelConformance('RHEL 5', async () => channel);
});

describe('hosts/write-file.sh', () => {
  test('a file is written with its mode and its directory, and every kind of read finds it', async () => {
    const directory = join(createTempDirectory(), 'new');
    const path = join(directory, 'a key');

    await host.writeFile(path, Buffer.from('secret'), 0o600);

    expect([readFileSync(path, 'utf8'), statSync(path).mode & 0o777]).toEqual(['secret', 0o600]);
    expect(String(await host.readFile(path))).toBe('secret');
    expect(await host.stat(path)).toMatchObject({ kind: 'file', size: 6, mode: 0o600 });
    expect(await host.digest(path)).toMatch(/^2bb80d53/);
    expect(await host.list(directory)).toEqual(['a key']);
    expect(await host.readFile(join(directory, 'missing'))).toBeUndefined();
  });
});

describe('hosts/lock.sh', () => {
  const acquire = (path: string, owner: string, keys?: readonly string[]) =>
    acquireHostLock({ ...channel, mayStall: true }, 'dom0', { path, owner, keys, onWait: () => {} });

  test('a run that sends heartbeats keeps its lock, and lab destroy removes the files', async () => {
    const path = join(createTempDirectory(), 'run/lab.lock');
    const lock = await acquire(path, 'first');

    await expect(acquire(path, 'second')).rejects.toThrow(LockHeldError);
    expect(await host.lockHolder(path)).toBe('first');

    await lock.release(true);
    expect(existsSync(path)).toBe(false);
  });

  test('an admitted run takes the inner lock, and keeps others out after the holder has left', async () => {
    const path = join(createTempDirectory(), 'lab.lock');
    const outer = await acquire(path, 'first\nadmits key');
    const inner = await acquire(path, 'second', ['key']);
    await outer.release();

    await expect(acquire(path, 'third')).rejects.toThrow('another run: second');

    await inner.release();
    expect(existsSync(`${path}.inner`)).toBe(false);
  });

  test('the lock of a run that has gone silent expires', async () => {
    const path = join(createTempDirectory(), 'lab.lock');
    const [program, ...args] = channel.wrap(sh(lockScript, path, `${path}.work`, 'silent', '900', '3'));
    const holder = execa(program, args, { stdin: 'pipe', reject: false });
    onTestFinished(() => void holder.stdin.end());
    await once(holder.stdout, 'data');

    const lock = await acquire(path, 'next');

    expect(readFileSync(path, 'utf8')).toBe('next');
    await lock.release();
  });
});

test('dom0’s ssh accepts the options with which lab logs in to a guest', async () => {
  const directory = join(createTempDirectory(), 'sshd');
  mkdirSync(directory);
  const sshd = await startSshd(directory);
  onTestFinished(() => void sshd.server.kill());
  writeFileSync(join(directory, 'known_hosts'), sshd.formatKnownHostsEntry('host'));
  const options = ['-i', join(directory, 'login'), '-o', `UserKnownHostsFile=${directory}/known_hosts`];
  const login = { destination: `${userInfo().username}@127.0.0.1`, port: sshd.port, options };
  const guest = new ShellHost('molly', async () => createGuestChannel(channel, login));
  onTestFinished(() => guest.close());

  expect(await guest.run(['echo', 'hello'])).toMatchObject({ code: 0, stdout: 'hello\n' });
});
