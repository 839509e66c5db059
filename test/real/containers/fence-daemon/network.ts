import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished } from 'vitest';
import daemon from '../../../../src/drivers/fencing/fence-daemon/daemon.py';
import { getLocalMachine } from '../../../../src/places/sandbox/machines.ts';
import client from './client.py';
import xl from './xl.sh';

/* Runs lab's fence daemon across network namespaces. The packets and fence_xvm are real; xl is a stub. */

const uuid = (id: number) => `00000000-0000-4000-8000-00000000000${id}`;

/** molly and frederick are one lab on br0. rex is another lab on br1, with the same key, group and port. */
export const guests = {
  molly: { id: 1, bridge: 'br0', address: '192.168.77.11' },
  frederick: { id: 2, bridge: 'br0', address: '192.168.77.12' },
  rex: { id: 3, bridge: 'br1', address: '192.168.78.11' },
};
type GuestName = keyof typeof guests;
const bridges = { br0: '192.168.77.1', br1: '192.168.78.1' };

/** Extracts and caches a Debian release's fence_xvm with its libraries. Returns the root directory. */
export async function ensureFenceXvm(release: string): Promise<string> {
  const root = join(getLocalMachine().cache, `fence-xvm-${release}`);
  if (existsSync(root)) return root;
  rmSync(`${root}.new`, { recursive: true, force: true });
  await execa('mmdebstrap', ['--variant=extract', '--include=fence-virt,base-files', release, `${root}.new`]);
  renameSync(`${root}.new`, root);
  return root;
}

/** Creates a network namespace for the duration of the test. Returns the PID of a process in it. */
async function createNamespace(): Promise<string> {
  const holder = execa('unshare', ['--net', 'sh', '-c', 'echo $$; exec cat'], { reject: false });
  onTestFinished(() => void holder.kill());
  return String(await once(holder.stdout, 'data')).trim();
}

const enter = (pid: string, ...argv: readonly string[]) => ['--target', pid, '--net', ...argv];

function createFiles(): string {
  const directory = mkdtempSync(join(tmpdir(), 'labtest-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  for (const name of ['bin', 'domains', 'units']) mkdirSync(join(directory, name));
  const write = (path: string, text: string | Buffer) => writeFileSync(join(directory, path), text, { mode: 0o755 });
  for (const [path, text] of Object.entries({ 'bin/xl': xl, 'bin/systemctl': xl, daemon, client, log: '' }))
    write(path, text);
  for (const key of ['key', 'other-key']) write(key, randomBytes(4096));
  write('domains/0', 'Domain-0 00000000-0000-0000-0000-000000000000\n');
  write('domains/4', `mail ${uuid(4)}\n`);
  for (const [name, { id }] of Object.entries(guests))
    for (const path of [`domains/${id}`, `units/${name}`]) write(path, `${name} ${uuid(id)}\n`);
  return directory;
}

/** Snooping without a querier, as on a user's bridge. Memberships expire after 0.1 s instead of 260 s. */
const snoopingOptions = 'mcast_snooping 1 mcast_querier 0 mcast_membership_interval 10';

async function createNetwork() {
  const [dom0, molly, frederick, rex] = await Promise.all([
    createNamespace(),
    createNamespace(),
    createNamespace(),
    createNamespace(),
  ]);
  const pids = { molly, frederick, rex };
  const ip = (pid: string, ...lines: readonly string[]) =>
    execa('nsenter', enter(pid, 'ip', '-batch', '-'), { input: ['link set lo up', ...lines, ''].join('\n') });
  for (const [name, address] of Object.entries(bridges))
    await ip(dom0, `link add ${name} up type bridge ${snoopingOptions}`, `address add ${address}/24 dev ${name}`);
  for (const [name, { bridge, address }] of Object.entries(guests)) {
    const pid = pids[name as GuestName];
    await ip(dom0, `link add ${name} master ${bridge} up type veth peer name eth0 netns ${pid}`);
    await ip(pid, `address add ${address}/24 dev eth0`, 'link set eth0 up', 'route add default dev eth0');
  }
  return { dom0, pids };
}

/** Sets up a fake dom0 with two labs and starts their fence daemons. */
export async function startFakeDom0() {
  const directory = createFiles();
  const at = (path: string) => join(directory, path);
  const { dom0, pids } = await createNetwork();
  let log = '';
  const expectInLog = (text: string) => expect.poll(() => log, { timeout: 120_000 }).toContain(text);

  async function startDaemon(bridge: keyof typeof bridges) {
    const bridgeGuests = Object.entries(guests).filter(([, guest]) => guest.bridge === bridge);
    const options = {
      key: at('key'),
      bridge,
      group: '225.0.0.12',
      port: '1229',
      'replay-cache': at(bridge),
      'destroy-timeout': '1',
    };
    const args = [
      ...Object.entries({ ...options, 'host-address': bridges[bridge] }).map((option) => `--${option.join('=')}`),
      ...bridgeGuests.map(([name, { id, address }]) => [name, uuid(id), address, name].join()),
    ];
    const env = { DOM0: directory, PATH: `${at('bin')}:/usr/sbin:/usr/bin:/sbin:/bin` };
    const child = execa('nsenter', enter(dom0, 'python3', '-I', at('daemon'), ...args), { env, reject: false });
    onTestFinished(() => void child.kill('SIGKILL'));
    log = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (log += String(chunk)));
    await expectInLog(`Listening on 225.0.0.12:1229 (${bridge})`);
    return { child };
  }
  await startDaemon('br1');
  let { child } = await startDaemon('br0');

  const clientIn = (guest: GuestName, command: string, key: string, ...args: readonly string[]) => {
    const running = execa('nsenter', enter(pids[guest], 'python3', at('client'), command, at(key), ...args), {
      reject: false,
    });
    onTestFinished(() => void running.kill());
    return running;
  };
  return {
    at,
    log: () => log,
    expectInLog,
    /** Returns the changes made through xl and systemctl. */
    changes: () => readFileSync(at('log'), 'utf8').split('\n').filter(Boolean),
    signalDaemon: (signal: NodeJS.Signals) => child.kill(signal),
    async restartDaemon() {
      child.kill('SIGKILL');
      await child;
      ({ child } = await startDaemon('br0'));
    },
    clientIn,
    /** Builds a guest's request, hex-encoded. */
    packet: async (from: GuestName, operation: string, domain: string, key = 'key') =>
      (await clientIn(from, 'packet', key, guests[from].address, operation, domain)).stdout,
    /** Runs the fence_xvm in the directory `root`. */
    async fenceXvm(root: string, guest: GuestName, args: string, key = 'key') {
      const inRoot = 'mount --bind "$1" "$0/etc" && mount --rbind /dev "$0/dev" && shift && exec chroot "$0" "$@"';
      const command = ['unshare', '--mount', 'sh', '-c', inRoot, root, directory, '/usr/sbin/fence_xvm'];
      const result = await execa('nsenter', enter(pids[guest], ...command, '-k', `/etc/${key}`, ...args.split(' ')), {
        all: true,
        reject: false,
      });
      return { code: result.exitCode, message: result.all };
    },
  };
}
