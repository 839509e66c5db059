import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { applyChange } from '../../src/engine/apply.ts';
import { type HostChannel, localChannel } from '../../src/hosts/channel.ts';
import { HostConnectionPool } from '../../src/hosts/connection-pool.ts';
import { createGuestChannel, openSshChannel, type SshLogin } from '../../src/hosts/ssh.ts';
import { command } from '../../src/model/change.ts';
import { CommandTimeoutError, UnreachableError } from '../../src/model/errors.ts';
import { listChildPids } from '../processes.ts';
import { describeChannelConformance, openTarget } from './conformance.ts';
import { startSshd } from './sshd.ts';

/* The channels that need no guest. test/real/containers/commands.test.ts covers the others. */

let directory: string;
let sshd: Awaited<ReturnType<typeof startSshd>>;
let login: SshLogin;
let ssh: HostChannel;

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'lab-channels-'));
  sshd = await startSshd(directory);
  const knownHosts = join(directory, 'known_hosts');
  writeFileSync(knownHosts, sshd.formatKnownHostsEntry('host'));
  const options = ['-F', '/dev/null', '-i', join(directory, 'login'), '-o', `UserKnownHostsFile=${knownHosts}`];
  login = { destination: `${userInfo().username}@127.0.0.1`, port: sshd.port, options };
  ssh = await openSshChannel(login, 'dom0');
});
afterAll(async () => {
  await ssh.close();
  sshd.server.kill();
  rmSync(directory, { recursive: true });
});

/** Like RHEL 5, runs the supervisor in bash. */
const bashChannel: HostChannel = {
  ...localChannel,
  wrap: ([program, ...args]) => localChannel.wrap(program === 'sh' ? ['bash', '--posix', ...args] : [program, ...args]),
};

describeChannelConformance('this machine', async () => localChannel);
describeChannelConformance('this machine, in a pooled shell', async () => localChannel, { leavesNoProcess: true });
describeChannelConformance('a machine whose sh is bash', async () => bashChannel);
describeChannelConformance('an SSH host', async () => ssh);
describeChannelConformance('a guest behind an SSH host', async () => createGuestChannel(ssh, login));

/** Opens a target with its own SSH connection, which `signalServer` can kill or stall at the server's end. */
async function openSshTarget(options: readonly string[] = []) {
  const listConnections = () => listChildPids(Number(sshd.server.pid));
  const before = listConnections();
  const channel = await openSshChannel({ ...login, options: [...options, ...(login.options ?? [])] }, 'dom0');
  const connection = listConnections().filter((pid) => !before.includes(pid));
  // Depending on the user and the version, a child of that sshd handles the connection.
  const pids = [...connection, ...connection.flatMap(listChildPids)];
  const target = await openTarget(channel);
  const observer = await openTarget(localChannel);
  onTestFinished(async () => {
    await execa('kill', ['-KILL', ...pids.map(String)], { reject: false });
    await channel.close();
    await Promise.all([target.host.close(), observer.close()]);
    rmSync(target.directory, { recursive: true });
  });
  const signalServer = (signal: string) => execa('kill', [`-${signal}`, ...pids.map(String)], { reject: false });
  return { target, observer, signalServer };
}

const isWorkLockFree = async (lockFile: string) =>
  (await execa('flock', ['-n', `${lockFile}.work`, 'true'], { reject: false })).exitCode === 0;

test.each([
  { name: 'this machine', getChannel: () => localChannel },
  { name: 'an SSH host', getChannel: () => ssh },
  { name: 'a guest behind an SSH host', getChannel: () => createGuestChannel(ssh, login) },
])('a cancelled command on $name holds the work lock until its last child has ended', async ({ getChannel }) => {
  const target = await openTarget(getChannel());
  onTestFinished(() => target.close());
  const lockFile = (target.host.lockFile = join(directory, 'cancelled.lock'));
  // The child ignores SIGTERM, so it outlives the main process. Its output is redirected so that ssh can exit first.
  const child = `sh -c 'trap "" TERM; echo $$ > child.pid; exec sleep 600' > /dev/null 2>&1`;
  const running = target.run(`${child} & wait`, { gracePeriodMs: 2000 });
  await target.waitForFile('child.pid');

  target.host.kill();
  await expect.poll(() => isWorkLockFree(lockFile), { timeout: 60_000 }).toBe(true);

  expect(await target.isRunning('child.pid')).toBe(false);
  expect(await running).toMatchObject({ ending: 'cancelled' });
});

describe('over SSH', () => {
  test('a change that times out has run once, has ended, and releases the work lock', async () => {
    const { target } = await openSshTarget();
    const lockFile = (target.host.lockFile = join(directory, 'timeout.lock'));
    const script = `cd ${target.directory}; echo ran >> runs; echo $$ > main.pid; sleep 600`;
    const change = command(['sh', '-c', script], { timeoutMs: 3000, retryAfterTimeout: true });

    await expect(applyChange(change, target.host, () => {})).rejects.toThrow(CommandTimeoutError);

    expect([await target.readText('runs'), await target.isRunning('main.pid')]).toEqual(['ran\n', false]);
    await expect.poll(() => isWorkLockFree(lockFile), { timeout: 60_000 }).toBe(true);
  });

  test('the host enforces the deadline after the TCP connection is gone, and holds the lock until then', async () => {
    const { target, observer, signalServer } = await openSshTarget();
    const lockFile = (target.host.lockFile = join(directory, 'cut.lock'));
    const running = target.run(`echo $$ > ${observer.directory}/main.pid; exec sleep 600`, { timeoutMs: 15_000 });
    await observer.waitForFile('main.pid');

    await signalServer('KILL');

    expect(await running).toMatchObject({ ending: 'lost' });
    expect([await observer.isRunning('main.pid'), await isWorkLockFree(lockFile)]).toEqual([true, false]);
    await expect.poll(() => isWorkLockFree(lockFile), { timeout: 120_000 }).toBe(true);
    expect(await observer.isRunning('main.pid')).toBe(false);
  });

  test('a cancellation that cannot reach the host is reported as unconfirmed', async () => {
    const { target, observer, signalServer } = await openSshTarget(['-o', 'ServerAliveInterval=600']);
    const running = target.run(`echo $$ > ${observer.directory}/main.pid; exec sleep 600`);
    await observer.waitForFile('main.pid');
    await signalServer('STOP');

    target.host.kill();

    expect(await running).toMatchObject({ ending: 'lost', reason: expect.stringContaining('could not confirm') });
    expect(await observer.isRunning('main.pid')).toBe(true);
  });

  test('a guest that refuses the login is unreachable, and no command has failed', async () => {
    const hosts = new HostConnectionPool({ hosts: new Map([['dom0', async () => localChannel]]) });
    hosts.setGuests(new Map([['molly', { ...login, destination: 'no-such-user@127.0.0.1' }]]), ['dom0']);
    onTestFinished(() => hosts.close());

    const running = hosts.host('molly').run(['true']);

    await expect(running).rejects.toThrow(UnreachableError);
    await expect(running).rejects.toThrow(/^cannot reach molly: .*Permission denied/);
  });

  test('a guest’s command holds the work lock on its host, so that the next run waits for it', async () => {
    const hosts = new HostConnectionPool({ hosts: new Map([['dom0', async () => localChannel]]) });
    hosts.setGuests(new Map([['molly', login]]), ['dom0']);
    onTestFinished(() => hosts.close());
    const lockFile = join(directory, 'guest.lock');
    await hosts.lock('dom0', lockFile, 'me', () => {});

    const outcome = await hosts.host('molly').run(['flock', '-n', `${lockFile}.work`, 'true']);

    expect(outcome).toMatchObject({ ending: 'exited', code: 1 });
    await expect.poll(() => isWorkLockFree(lockFile), { timeout: 60_000 }).toBe(true);
  });
});
