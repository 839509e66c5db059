import { randomBytes } from 'node:crypto';
import { appendFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { spawn as spawnOnTerminal } from '@lydell/node-pty';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { isRunning } from '../../processes.ts';
import { directory as parent, environment, expectSuccess, spawnLab } from '../lab.ts';
import { bootSshServer, password } from './ssh-server.ts';

/*
 * The sandbox on a server with systemd, logind and sshd with PAM: logouts, reboots, passwords and a dead connection.
 * The tests share one lab, and build on each other.
 */

const directory = join(parent, 'service');
const file = join(directory, 'lab.yaml');
const pollOptions = { timeout: 120_000, interval: 500 };

let server: Awaited<ReturnType<typeof bootSshServer>>;

const startLab = (verb: string, ...args: readonly string[]) => spawnLab([verb, '--file', file, ...args], server.env);
const lab = (verb: string, ...args: readonly string[]) => startLab(verb, ...args).ended;

async function mustRun(verb: string, ...args: readonly string[]) {
  const ended = await lab(verb, ...args);
  expectSuccess(ended);
  return ended;
}

async function asRoot(script: string): Promise<string> {
  const { exitCode, stdout, all } = await server.machine.root(script);
  expect(exitCode, all).toBe(0);
  return stdout;
}

const forEachLogin = (verb: string) => `loginctl --no-legend | while read -r id _; do loginctl ${verb} $id; done`;

/** The states of Ada's logins. */
const listSessionStates = async () => {
  return (await server.machine.root(forEachLogin('show-session --value -p State'))).stdout.split('\n').filter(Boolean);
};
const listLabUnits = () => asRoot('ls /sys/fs/cgroup/user.slice/*/user@*/app.slice | grep ^lab- || true');
const readUserManagerState = async () => (await server.machine.root('systemctl is-active user@1000')).stdout;
const inShell = (script: string, env = {}) =>
  execa('sh', ['-c', script], { cwd: directory, env: { ...environment, ...server.env, ...env }, reject: false });
const expectFileKept = async () =>
  expect((await mustRun('ssh', 'molly', '--', 'cat /root/kept')).stdout).toBe('mine\n');

/** Logs out and waits longer than logind keeps the user manager alive (UserStopDelaySec in logind.conf(5)). */
async function logOut(remainingSessions: readonly string[]) {
  await mustRun('disconnect');
  await expect.poll(listSessionStates, pollOptions).toEqual(remainingSessions);
  await sleep(12_000);
}

beforeAll(async () => {
  server = await bootSshServer(directory);
  writeFileSync(file, 'name: visitor\nhypervisor: container\nhost: ssh://ada@server\nguests: [molly]\n');
});
afterAll(async () => {
  // eslint-disable-next-line @typescript-eslint/no-unnecessary-condition -- It is undefined if beforeAll failed.
  await server?.end();
  rmSync(directory, { recursive: true, force: true });
});

/**
 * Prints all server state outside /home that lab could change, one item per line.
 * Omits slirp4netns's UDP sockets, because every guest DNS query opens one for a few seconds.
 */
const snapshotScript = `dpkg-query -W
find / -xdev "(" -path /proc -o -path /sys -o -path /run -o -path /home -o -path /tmp -o -path /var/log \
-o -path /var/cache ")" -prune -o -printf '%M %u %g %s %T@ %p %l\\n'
ls -A /tmp /home /var/tmp
ip -o link | cut -d: -f2
ip route show table all
ip rule
ss -Hlntup | grep -v '^udp.*slirp4netns' | tr -s ' ' | cut -d ' ' -f 1,5 | sort`;

describe('the sandbox', () => {
  it('runs as a unit, leaves the server unchanged and holds a session open without lingering', async () => {
    const before = await asRoot(snapshotScript);
    const { stderr } = await mustRun('up');
    expect(await asRoot(snapshotScript)).toBe(before);
    expect(stderr).toMatch(/a login session for ada is being kept open.*\n.*: loginctl enable-linger ada\n/);
    await mustRun('ssh', 'molly', '--', 'echo mine > /root/kept');
    expect(await listLabUnits()).toMatch(/^lab-visitor-\d+\.scope\nlab-visitor-network-\d+\.scope$/);
    await logOut(['closing']);
    await expectFileKept();
  });

  it('stops at the last logout if logind kills sessions, which lab reports before and after', async () => {
    await inShell('lab sandbox down');
    expect((await mustRun('status')).stdout).toContain(
      'host exited: it was powered off by fencing, an injected fault or the "lab sandbox down" command',
    );
    await asRoot('echo KillUserProcesses=yes >> /etc/systemd/logind.conf; systemctl restart systemd-logind');
    await mustRun('disconnect');
    expect((await mustRun('up')).stderr).toContain(
      'the lab will stop when your last login session on ada@server closes',
    );
    await logOut([]);
    await expect.poll(readUserManagerState, pollOptions).toBe('inactive');
    expect((await mustRun('status')).stdout).toMatch(/host exited: it stopped when you logged out\n.*enable-linger/);
  });

  it('survives logout with its network once the hint is followed', async () => {
    const hint = /if permission is denied, run: (.*)/.exec((await mustRun('up')).stderr)?.[1] ?? '';
    await asRoot(`sudo() { "$@"; }; ${hint}`);
    await logOut([]);
    expect(await listLabUnits()).toContain('lab-visitor-network-');
    const { stdout, stderr } = await mustRun('up');
    expect(stdout).toMatch(/^nothing to do/m);
    expect(stderr).not.toContain('linger');
    await expectFileKept();
  });

  it('does not delay a server reboot and keeps its files', async () => {
    process.stdout.write(`  the shutdown took ${(await server.machine.reboot()).toFixed(1)} s\n`);
    expect(await asRoot('journalctl --no-pager | grep -i "lab-visitor.*timed out" || true')).toBe('');
    expect((await mustRun('status')).stdout).toContain('host exited: ada@server was shut down or rebooted');
    await mustRun('up');
    await expectFileKept();
  });

  it('reports that it was killed', async () => {
    await asRoot('kill -KILL "$(pgrep -x -P "$(cat /home/Ada*/.local/state/lab/visitor/box/pid)" systemd)"');
    await expect.poll(listLabUnits, pollOptions).toBe('');

    expect((await mustRun('status')).stdout).toContain('host exited: it was killed');
    await mustRun('up');
  });
});

describe('the shared SSH connection', () => {
  it('asks for the password once, even for copy, test and ssh, and leaves no session open', async () => {
    await mustRun('disconnect');
    await asRoot('mv /home/Ada*/.ssh/authorized_keys /root');
    const env = { ...environment, ...server.env, CI: '' };
    const terminal = spawnOnTerminal(resolve('lab'), ['up'], { cwd: directory, env });
    terminal.onData((data) => data.includes('password:') && terminal.write(`${password}\r`));
    expect(await new Promise((exited) => terminal.onExit(exited))).toMatchObject({ exitCode: 0 });
    writeFileSync(join(directory, 'quorate.sh'), 'ssh molly corosync-quorumtool -s\n', { mode: 0o755 });
    for (const line of [
      'lab copy lab.yaml molly:/root',
      'lab ssh-config > c; ssh -F c molly true',
      'lab test quorate.sh',
    ])
      expect(await inShell(`setsid -w sh -c '${line}'`)).toMatchObject({ exitCode: 0 });
    expect(await listSessionStates()).toHaveLength(1);
    await mustRun('disconnect');
    await expect.poll(listSessionStates, pollOptions).toEqual([]);
    await asRoot('mv /root/authorized_keys /home/Ada*/.ssh');
    expect(await inShell('ssh -F c molly true')).toMatchObject({ exitCode: 0 });
    await expect.poll(listSessionStates, pollOptions).toEqual([]);
  });

  it("keeps the server's login messages out of guest output", async () => {
    await asRoot('sed -i "1i echo Quota: 72%; echo warning >&2; printf unfinished" /home/Ada*/.bashrc');
    writeFileSync(join(directory, 'random'), randomBytes(300_000));
    const germanLocale = { LANG: 'en_US.UTF-8', LC_TIME: 'de_DE.UTF-8' };
    for (const ssh of ['lab ssh molly --', 'ssh -F c molly']) {
      const { stderr, exitCode } = await inShell(`${ssh} 'cat; echo own >&2; exit 3' < random > back`, germanLocale);
      expect({ exitCode, stderr: stderr.replace(/^lab: waiting for .*\n/gm, '') }).toEqual({
        exitCode: 3,
        stderr: 'own',
      });
      expect(readFileSync(join(directory, 'back')).equals(readFileSync(join(directory, 'random')))).toBe(true);
    }
  });
});

describe('per-user limits', () => {
  const setInotifyLimit = (value: number) =>
    inShell(`lab sandbox ssh -- 'echo ${value} > /proc/sys/user/max_inotify_instances'`);

  it('prevent containers from starting if too few inotify instances are allowed', async () => {
    await mustRun('down');
    await setInotifyLimit(5);
    expect(await lab('up')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('sysctl fs.inotify.max_user_instances='),
    });
    await setInotifyLimit(100_000);
  });
});

it('a connection that stalls during lab up does not block the next run', async () => {
  const { child, ended } = startLab('up');
  await new Promise((onOutput) => child.stdout?.once('data', onOutput));
  server.silence();

  // The next run starts while the first is still waiting for a response.
  const [, next] = await Promise.all([ended, lab('up')]);

  expectSuccess(next);
  await expectFileKept();
});

it('lab destroy leaves no processes or connections', async () => {
  // Only the server can close stalled connections that held no lock.
  await asRoot(forEachLogin('terminate-session'));
  await mustRun('destroy', '--yes');
  await expect.poll(() => asRoot('ps -u ada -o comm= | sort'), pollOptions).toBe('(sd-pam)\nsystemd');
  await expect.poll(() => isRunning(`${directory}/lab-`), pollOptions).toBe(false);
});

// The large directory is owned by a project group, as is common on shared servers.
describe('a small home directory', () => {
  const scratch = '/home/scratch/ada';
  const copiesImages = /changed +Copy the sandbox host image/;

  beforeAll(() =>
    asRoot(`set -e
      mv ~ada/.cache/lab /home/cache
      cp -a ~ada /home/was
      mount -t tmpfs -o size=50M tmpfs ~ada
      cp -aT /home/was ~ada
      groupadd project
      usermod -aG project ada
      install -d -m 2755 -o ada -g project ${scratch}`),
  );

  it('is rejected, and following the hint puts the lab in another directory', async () => {
    const refused = await lab('up');
    expect(refused.stderr).toContain('of disk space, but');
    const path = /set "directory" in lab\.yaml to .* such as (\S+)/.exec(refused.stderr)?.[1] ?? '';

    appendFileSync(file, `directory: ${path.replace('/scratch/NAME', scratch)}\n`);

    expect((await lab('up')).stderr).toContain('to approve non-interactively, use: lab up --yes');
    expect((await mustRun('up', '--yes')).stdout).toMatch(copiesImages);
    expect((await server.machine.ada('find . -path "*/lab/*"')).all).toBe('');
  });

  it('lab explains how to remove what is left of a partly deleted lab', async () => {
    expect((await server.machine.ada(`rm -rf ${scratch}/state`)).all).toContain('Permission denied');

    expect((await lab('up')).stderr).toContain('to remove what is left, run: lab destroy');

    await mustRun('destroy', '--yes');
    expect((await server.machine.ada(`ls ${scratch}/state/lab`)).all).toBe('');
  });
});
