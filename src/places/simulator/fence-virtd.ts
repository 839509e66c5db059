import { sha256 } from './checksums.ts';
import { appendJournalEntry } from './journal.ts';
import type { FenceGroup, FenceListenerConfig, DaemonStartResult } from './state.ts';
import type { SimulatedMachine, SimulatedWorld } from './world.ts';

/** Starts fence_virtd 4.12, or reports why it cannot start. */
export function startFenceVirtd(
  world: SimulatedWorld,
  machine: SimulatedMachine,
  unit = 'fence_virtd',
): DaemonStartResult {
  const { tree, state, name } = machine;
  const failWith = (...lines: string[]): DaemonStartResult => ({ is: 'failed', lines });
  const command = parseExecStart(state.loaded[unit] ?? '');
  if (typeof command === 'string') return failWith(command);
  // Stamp hand-edited files with the simulated time, so that they do not appear newer than the daemon.
  if (world.isWritable) tree.restampEditedFiles('/etc');
  const text = tree.readText(command.conf);
  const config = text === undefined ? undefined : parseFenceVirtConf(text);
  if (!config) return failWith(`Error parsing ${command.conf}`, 'Failed to open/parse configuration file.');
  const { settings, groups } = config;
  const keyPath = settings.get('listeners/multicast/key_file') ?? '/etc/cluster/fence_xvm.key';
  const key = tree.read(keyPath);
  if (settings.get('fence_virtd/listener') !== 'multicast') return failWith('Could not find listener');
  if (settings.get('fence_virtd/backend') !== 'libvirt') return failWith('Could not find backend');
  if (!key || key.length === 0)
    return failWith(`Could not read key file ${keyPath}`, 'Listener plugin failed to initialize.');
  const port = Number(settings.get('listeners/multicast/port') ?? 1229);
  const uri = settings.get('backends/libvirt/uri') ?? 'qemu:///system';
  if (!world.hasDriver(uri) || state.services.libvirtd?.active !== 'active')
    return failWith('Could not connect to any hypervisors', 'Backend plugin libvirt failed to initialize');
  const portOwner = Object.values(state.services).find(({ listener }) => listener?.port === port);
  if (portOwner)
    return failWith(
      'bind failed: Address already in use',
      'Could not set up multicast listen socket',
      'Listener plugin multicast failed to initialize',
    );
  const listener: FenceListenerConfig = {
    address: settings.get('listeners/multicast/address') ?? '225.0.0.12',
    port,
    interface: settings.get('listeners/multicast/interface') ?? '',
    ...(groups.length > 0 ? { groups } : {}),
    key: sha256(key.subarray(0, 4096)),
    verbose: command.verbose,
  };
  const errors = findMulticastErrors(machine, listener, settings.get('listeners/multicast/family') ?? 'ipv4');
  if (errors) return failWith(...errors, socketErrorMessage, 'Listener plugin multicast failed to initialize');
  const log = (line: string) =>
    appendJournalEntry(world, name, unit, `${command.identifier}[${state.services[unit]?.pid}]`, line);
  if (command.verbose)
    for (const entry of ['key_file', 'family', 'address', 'port', 'interface'])
      log(`Got ${settings.get(`listeners/multicast/${entry}`) ?? ''} for ${entry}`);
  if (!command.foreground) log('fence_virtd starting.  Listener: multicast  Backend: libvirt');
  return { is: 'running', listener };
}

/**
 * Works out how the unit starts fence_virtd. The daemon logs requests only in the foreground with -d2, and its
 * output stays buffered without `stdbuf -oL` (measured).
 * @returns an error message if systemd rejects the unit
 */
function parseExecStart(
  dropIns: string,
): { verbose: boolean; foreground: boolean; identifier: string; conf: string } | string {
  const defaultConfPath = '/etc/fence_virt.conf';
  const lines = [...dropIns.matchAll(/^ExecStart=(.*)$/gm)].map((match) => match[1] ?? '');
  const commands = lines.slice(lines.lastIndexOf('') + 1);
  if (lines.length === 0)
    return { verbose: false, foreground: false, identifier: 'fence_virtd', conf: defaultConfPath };
  // A drop-in adds to the packaged unit's ExecStart=, whereas a full unit file replaces it.
  const isDropIn = !/^\[Unit\]/m.test(dropIns);
  if ((isDropIn && !lines.includes('')) || commands.length !== 1)
    return 'Service has more than one ExecStart= setting, which is only allowed for Type=oneshot services. Refusing.';
  const words = commands[0]?.split(/\s+/) ?? [];
  const foreground = words.includes('-F');
  if (!words.some((word) => word.endsWith('/fence_virtd'))) return `Failed to locate executable ${words[0]}`;
  if (foreground !== /^Type=simple$/m.test(dropIns)) return 'start operation timed out. Terminating.';
  const buffered = !words.includes('-oL');
  const identifier = words[0]?.split('/').at(-1) ?? '';
  const conf = words.includes('-f') ? (words[words.indexOf('-f') + 1] ?? '') : defaultConfPath;
  return { verbose: foreground && !buffered && words.includes('-d2'), foreground, identifier, conf };
}

const socketErrorMessage = 'Could not set up multicast listen socket';

/** Returns the errors for a wrong address family or a missing interface, if any (observed with 4.12). */
function findMulticastErrors(
  { tree }: SimulatedMachine,
  listener: FenceListenerConfig,
  family: string,
): readonly string[] | undefined {
  const ipv6 = listener.address.includes(':');
  if (family === 'ipv6')
    return ipv6 ? undefined : [`Failed to add multicast to socket ${listener.address}: Invalid argument`];
  const interfaceExists = listener.interface === '' || tree.has(`/sys/class/net/${listener.interface}`);
  if (!ipv6 && interfaceExists) return undefined;
  const reason = ipv6 ? 'Invalid argument' : 'No such device';
  return [`Failed to bind multicast receive socket to ${listener.address}: ${reason}`, 'Check network configuration.'];
}

interface FenceVirtConf {
  /** Keyed by path, e.g. `listeners/multicast/port`. */
  readonly settings: ReadonlyMap<string, string>;
  readonly groups: readonly FenceGroup[];
}

/** Parses fence_virt.conf(5). Returns undefined on a syntax error. */
function parseFenceVirtConf(text: string): FenceVirtConf | undefined {
  const words = text.replaceAll(/#[^\n]*/g, '').match(/"[^"\n]*"|[{}=;]|[^\s{}=;"]+/g) ?? [];
  const settings = new Map<string, string>();
  const groups: { ips: string[]; domains: string[] }[] = [];
  const path: string[] = [];
  for (let n = 0; n < words.length; n++) {
    const [word = '', next, value, end] = words.slice(n, n + 4);
    if (word === '}') {
      if (path.pop() === undefined) return undefined;
    } else if (next === '{') {
      path.push(word);
      if (path.join('/') === 'groups/group') groups.push({ ips: [], domains: [] });
      n += 1;
    } else if (next === '=' && value?.startsWith('"') && end === ';') {
      const group = path.join('/') === 'groups/group' ? groups.at(-1) : undefined;
      if (word === 'ip') group?.ips.push(value.slice(1, -1));
      if (word === 'uuid') group?.domains.push(value.slice(1, -1));
      settings.set([...path, word].join('/'), value.slice(1, -1));
      n += 3;
    } else return undefined;
  }
  return path.length === 0 && settings.size > 0 ? { settings, groups } : undefined;
}
