import * as fs from 'node:fs';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir, userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { HostConnectionPool, type HostRoutes } from '../../src/hosts/connection-pool.ts';
import {
  closeSshConnection,
  type SshLogin,
  openSshChannel,
  openSshWithDeadline,
  getSharedConnectionName,
} from '../../src/hosts/ssh.ts';
import { HostKeyMismatchError, UnreachableError } from '../../src/model/errors.ts';
import { isRunning } from '../processes.ts';
import { quoteSshPath } from '../../src/model/quote.ts';
import { sshdPath, startSshd } from './sshd.ts';

/* Tests host key checks and connection sharing against a real sshd on loopback. */

describe(`a real sshd (${sshdPath})`, () => {
  const originalTmpdir = process.env.TMPDIR;
  let directory: string;
  let port: number;
  let server: Awaited<ReturnType<typeof startSshd>>['server'] | undefined;
  let knownHostsEntry: (key: string) => string;
  /** Logins so far. */
  let accepted = 0;
  const tempPath = (name: string) => join(directory, name);

  beforeAll(async () => {
    directory = fs.mkdtempSync(join(tmpdir(), 'lab-sshd-'));
    // This directory holds the sockets.
    process.env.TMPDIR = directory;
    ({ port, server, formatKnownHostsEntry: knownHostsEntry } = await startSshd(directory));
    server.stderr.on('data', (chunk: Buffer) => (accepted += chunk.toString().split('Accepted publickey').length - 1));
  }, 120_000);
  afterAll(() => {
    server?.kill();
    if (originalTmpdir === undefined) delete process.env.TMPDIR;
    else process.env.TMPDIR = originalTmpdir;
    fs.rmSync(directory, { recursive: true, force: true });
  });

  /** @param configLines - extra lines for the user's SSH config */
  const createLogin = (knownHosts: string, ...configLines: readonly string[]) => {
    const lines = ['Host *', 'StrictHostKeyChecking accept-new', 'GlobalKnownHostsFile /dev/null', ...configLines];
    fs.writeFileSync(tempPath('config'), `${lines.join('\n')}\n`);
    fs.writeFileSync(tempPath('known_hosts'), knownHosts);
    const options = [
      '-F',
      tempPath('config'),
      '-i',
      tempPath('login'),
      '-o',
      `UserKnownHostsFile=${tempPath('known_hosts')}`,
    ];
    return { destination: `${userInfo().username}@127.0.0.1`, port, options };
  };

  /** Drops empty lines: `kill` would treat one as PID 0, which means this entire process group. */
  const listChildPids = async (...pids: readonly (string | number | undefined)[]) =>
    (await execa('pgrep', ['-P', pids.join(',')], { reject: false })).stdout.split('\n').filter(Boolean);

  const routeToDom0 = (login: SshLogin, shared?: string) =>
    new Map([['dom0', () => openSshChannel(login, 'dom0', shared)]]);

  /**
   * Simulates one command that reads a host.
   * @returns the number of logins it needed
   */
  const countLogins = async (routes: HostRoutes, name: string) => {
    const before = accepted;
    const hosts = new HostConnectionPool(routes);
    expect(await hosts.host(name).readFile(tempPath('known_hosts'))).toEqual(Buffer.from(knownHostsEntry('host')));
    await hosts.close();
    return accepted - before;
  };

  test('a host with a known key is reachable, and its umask does not affect created files', async () => {
    const hosts = new HostConnectionPool({ hosts: routeToDom0(createLogin(knownHostsEntry('host'))) });
    try {
      const host = hosts.host('dom0');
      expect((await host.run(['sh', '-c', 'umask'])).stdout.trim()).toBe('0022');
      await host.writeFile(tempPath('made'), Buffer.from('x'), 0o640);
      expect(await host.stat(tempPath('made'))).toMatchObject({ mode: 0o640, size: 1 });
    } finally {
      await hosts.close();
    }
  }, 120_000);

  test.each(['dedicated', 'shared'])(
    'the user’s personal SSH settings do not interfere (%s connection)',
    async (kind) => {
      const busy = createServer().listen(0, '127.0.0.1');
      await once(busy, 'listening');
      const forward = `LocalForward ${(busy.address() as AddressInfo).port} 127.0.0.1:9`;
      const settings = ['RemoteCommand tmux new -A -s work', 'RequestTTY yes', forward, 'ExitOnForwardFailure yes'];
      const local = ['PermitLocalCommand yes', 'LocalCommand echo welcome'];
      const tunnel = ['StdinNull yes', 'SessionType none', 'ForkAfterAuthentication yes'];
      const otherClients = ['IgnoreUnknown UseKeychain', 'UseKeychain yes'];
      const shared = kind === 'shared' ? 'people' : undefined;
      const login = createLogin(knownHostsEntry('host'), ...settings, ...local, ...tunnel, ...otherClients);
      const hosts = new HostConnectionPool({ hosts: routeToDom0(login, shared) });
      try {
        expect((await hosts.host('dom0').read(['uname'])).stdout).toBe('Linux\n');
        expect((await hosts.host('dom0').run(['echo', 'done'])).stdout).toBe('done\n');
      } finally {
        await hosts.close();
        if (shared !== undefined) await closeSshConnection(shared);
        busy.close();
      }
    },
    120_000,
  );

  test('a misspelt SSH setting is an error, as it is for ssh', async () => {
    const login = createLogin(knownHostsEntry('host'), 'ProxyJmup bastion');

    await expect(openSshChannel(login, 'dom0')).rejects.toThrow('Bad configuration option: proxyjmup');
  });

  test.for(['a'.repeat(60), 'é'.repeat(30), 'feature%2Fx', '${UNSET}', 'a b'])(
    'a host is reachable if TMPDIR ends in %s',
    { timeout: 120_000 },
    async (name, { onTestFinished }) => {
      fs.mkdirSync(tempPath(name));
      process.env.TMPDIR = tempPath(name);
      onTestFinished(() => void (process.env.TMPDIR = directory));

      expect(await countLogins({ hosts: routeToDom0(createLogin(knownHostsEntry('host'))) }, 'dom0')).toBe(1);
    },
  );

  test('ssh finds a key whose path has a percent sign, a space and a quote', async () => {
    const key = tempPath('a%2F "b');
    fs.copyFileSync(tempPath('login'), key);
    const login = createLogin(knownHostsEntry('host'));
    const options = login.options.toSpliced(login.options.indexOf('-i'), 2, '-o', `IdentityFile=${quoteSshPath(key)}`);

    expect(await countLogins({ hosts: routeToDom0({ ...login, options }) }, 'dom0')).toBe(1);
  }, 120_000);

  test('programs run in English on dom0 and in guests, but in the user’s locale under `lab ssh`', async () => {
    vi.stubEnv('LC_ALL', 'de_DE.UTF-8');
    const login = createLogin(knownHostsEntry('host'), 'SendEnv LC_*');
    const hosts = new HostConnectionPool({ hosts: routeToDom0(login) });
    hosts.setGuests(new Map([['molly', login]]), ['dom0']);
    try {
      for (const name of ['dom0', 'molly']) {
        expect(String(await hosts.host(name).readFile('/proc/self/environ'))).toContain('LC_ALL=C\0');
        expect((await hosts.host(name).run(['printenv', 'LC_ALL'])).stdout).toBe('C\n');
      }
      const [program, ...rest] = await hosts.argv('dom0', ['printenv', 'LC_ALL'], false);
      expect((await execa(program, rest)).stdout).toBe('de_DE.UTF-8');
    } finally {
      vi.unstubAllEnvs();
      await hosts.close();
    }
  }, 120_000);

  test('the next command reuses the open connection until `disconnect` closes it', async () => {
    const shared = 'dom0';
    const sharedSocket = tempPath(`lab-${userInfo().uid}/dom0`);
    const routes = { hosts: routeToDom0(createLogin(knownHostsEntry('host')), shared) };
    const command = () => countLogins(routes, 'dom0');
    try {
      expect([await command(), await command(), await command()]).toEqual([1, 0, 0]);
      expect(fs.statSync(sharedSocket).mode & 0o777).toBe(0o600);
      expect(fs.statSync(dirname(sharedSocket)).mode & 0o777).toBe(0o700);
      expect([await closeSshConnection(shared), await closeSshConnection(shared), fs.existsSync(sharedSocket)]).toEqual(
        [true, false, false],
      );
      // Simulate the leftovers of a killed master.
      fs.writeFileSync(sharedSocket, '');
      expect([await command(), await command()]).toEqual([1, 0]);
    } finally {
      await closeSshConnection(shared);
    }
  }, 120_000);

  test('a connection that goes silent is re-established, and the lock is acquired over the new one', async () => {
    const shared = 'dead';
    const routes = { hosts: routeToDom0(createLogin(knownHostsEntry('host')), shared) };
    const before = await listChildPids(server?.pid);
    expect(await countLogins(routes, 'dom0')).toBe(1);
    const dead = (await listChildPids(server?.pid)).filter((pid) => !before.includes(pid));
    expect(dead).toHaveLength(1);
    // For an unprivileged user, a child of this sshd handles the connection.
    const pids = [...dead, ...(await listChildPids(...dead))].map(Number);
    for (const pid of pids) process.kill(pid, 'SIGSTOP');
    const [hosts, logins] = [new HostConnectionPool(routes), accepted];
    try {
      const acquiring = hosts.lock('dom0', tempPath('dead.lock'), 'me', () => {});
      acquiring.catch(() => {});
      expect(await hosts.host('dom0').readFile(tempPath('known_hosts'))).toEqual(Buffer.from(knownHostsEntry('host')));
      await (await acquiring).release();
      expect(accepted - logins).toBe(1);
    } finally {
      for (const pid of pids) process.kill(pid, 'SIGKILL');
      await hosts.close();
      await closeSshConnection(shared);
    }
  }, 120_000);

  test('a short read uses the shared connection, and leaves no connection of its own', async () => {
    const login = createLogin(knownHostsEntry('host'));
    const deadlineRoutes = {
      hosts: new Map([['dom0', () => openSshWithDeadline(login, 'dom0', AbortSignal.timeout(100_000))]]),
    };
    expect([await countLogins(deadlineRoutes, 'dom0'), await countLogins(deadlineRoutes, 'dom0')]).toEqual([1, 1]);
    await expect.poll(() => isRunning(tempPath('lab-')), { timeout: 60_000 }).toBe(false);
    await openSshChannel(login, 'dom0', getSharedConnectionName(login));
    expect(await countLogins(deadlineRoutes, 'dom0')).toBe(0);
    expect(await closeSshConnection(getSharedConnectionName(login))).toBe(true);
  }, 120_000);

  test('a short read gives up on an unresponsive host and leaves no process behind', async () => {
    const login = createLogin(knownHostsEntry('host'), `ProxyCommand tail -n 0 -f ${tempPath('host.pub')}`);
    await expect(openSshWithDeadline(login, 'dom0', AbortSignal.timeout(1000))).rejects.toThrow('connection timed out');
    await expect.poll(() => isRunning(tempPath('host.pub')), { timeout: 60_000 }).toBe(false);
  }, 120_000);

  test('a host with a different key is rejected immediately, and nothing is sent', async () => {
    for (const shared of [undefined, 'other']) {
      const failed = openSshChannel(createLogin(knownHostsEntry('other')), 'dom0', shared);
      await expect(failed).rejects.toThrow(HostKeyMismatchError);
      await expect(failed).rejects.toThrow(
        new RegExp(
          String.raw`^the SSH host key for dom0 has changed to SHA256:\S+; ` +
            String.raw`refusing to connect \(the old key is in \S+known_hosts:1\)$`,
        ),
      );
      await expect(failed).rejects.toMatchObject({ hint: expect.stringContaining('ssh-keygen -R') });
    }
    expect(await closeSshConnection('other')).toBe(false);
  }, 120_000);

  test('an unknown host is neither trusted nor added to the known hosts', async () => {
    const failed = openSshChannel(createLogin(''), 'dom0');
    await expect(failed).rejects.toThrow(UnreachableError);
    await expect(failed).rejects.toThrow(/the SSH host key for \[127.0.0.1\]:\d+ is not in known_hosts/);
    expect(fs.readFileSync(tempPath('known_hosts'), 'utf8')).toBe('');

    // The command in the hint reaches the host.
    const { hint = '' } = (await failed.catch((error: unknown) => error)) as UnreachableError;
    const [, hintedCommand = ''] = / (ssh .*)$/.exec(hint) ?? [];
    expect((await execa('sh', ['-c', `${hintedCommand} echo reached`])).stdout).toBe('reached');
  }, 120_000);
});
