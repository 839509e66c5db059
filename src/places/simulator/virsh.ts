import { bootGuest, findDomainStartError } from './boot.ts';
import {
  UsageError,
  type ProgramCall,
  fail,
  getopt,
  type ProgramHandler,
  type ParsedOptions,
  succeed,
  type ProgramResult,
} from './call.ts';
import { fenceLostNode } from './pacemaker-cluster.ts';
import { normalizeDomainXml, parseDomainXml } from './domain-xml.ts';
import { fenceGuest } from './fence.ts';
import {
  readDomainDefinition,
  removeDomainDefinition,
  type LibvirtDomain,
  writeDomainDefinition,
  listLibvirtDomains,
  getManagedSavePath,
  startLibvirtDomain,
} from './libvirt.ts';
import {
  addBridge,
  getAutostartLinkPath,
  getBridgeSysfsPath,
  defineNetwork,
  type LibvirtNetwork,
  getNetworkXmlPath,
  listLibvirtNetworks,
} from './networks.ts';
import type { RunningDomain } from './state.ts';
import type { FileTree } from './file-tree.ts';

/**
 * virsh(1) from libvirt 9.0 on qemu:///system, as observed on real hosts. Errors also print a blank line on stdout.
 */
export const virsh: ProgramHandler = (call) => {
  const [uri, args] = splitConnectionUri(call.args);
  if (uri !== undefined && !call.world.hasDriver(uri))
    return failWith(`failed to connect to the hypervisor\nerror: no connection driver available for ${uri}`);
  if (call.machine.state.services.libvirtd?.active !== 'active')
    return failWith(
      'failed to connect to the hypervisor\n' +
        "error: Failed to connect socket to '/var/run/libvirt/libvirt-sock': No such file or directory",
    );
  const [verb = '', ...rest] = args;
  // Several commands in one argument: virsh(1), "BATCH and INTERACTIVE MODE".
  if (rest.length === 0 && /[; ]/.test(verb)) {
    const results = verb
      .split(';')
      .map((line) => virsh({ ...call, args: ['-c', uri ?? '', ...line.trim().split(/ +/)] }));
    const joinOutput = (stream: 'stdout' | 'stderr') => results.map((result) => result[stream] ?? '').join('');
    return { code: results.at(-1)?.code ?? 0, stdout: joinOutput('stdout'), stderr: joinOutput('stderr') };
  }
  if (!Object.hasOwn(subcommands, verb)) return failWith(`unknown command: '${verb}'`);
  const options = getopt(rest, [
    '--all',
    '--inactive',
    '--managed-save',
    '--uuid',
    '--name',
    '--snapshots-metadata',
    '--nvram',
    '--list-shutoff',
    '--state',
  ]);
  return (subcommands[verb] as Subcommand)(call, options);
};

type Subcommand = (call: ProgramCall, options: ParsedOptions) => ProgramResult;

function splitConnectionUri(args: readonly string[]): [string | undefined, readonly string[]] {
  if (args[0] === '-k') return splitConnectionUri(args.slice(2));
  return args[0] === '-c' ? [args[1], args.slice(2)] : [undefined, args];
}

const failWith = (text: string): ProgramResult => fail(1, `error: ${text}`, '\n');
const succeedWith = (text: string): ProgramResult => succeed(`${text}\n\n`);

function formatState(running: RunningDomain | undefined): string {
  if (!running) return 'shut off';
  return running.stopping === undefined ? running.state : 'in shutdown';
}

/** Prints a table in virsh's format. */
function printTable(rows: readonly (readonly string[])[]): ProgramResult {
  const widths = rows[0]?.map((_, column) => Math.max(...rows.map((row) => row[column]?.length ?? 0)) + 3) ?? [];
  const [head = '', ...lines] = rows.map(
    (row) => ` ${row.map((cell, column) => cell.padEnd(column < row.length - 1 ? (widths[column] ?? 0) : 0)).join('')}`,
  );
  return succeedWith([head, '-'.repeat(widths.reduce((sum, width) => sum + width)), ...lines].join('\n'));
}

const list: Subcommand = ({ world }, options) => {
  const all = listLibvirtDomains(world).map(({ name, uuid, running }) => ({
    id: running ? String(running.id) : '-',
    name,
    uuid,
    state:
      options.has('--managed-save') && world.dom0.tree.has(getManagedSavePath(name)) ? 'saved' : formatState(running),
  }));
  const active = all.filter(({ id }) => id !== '-').sort((a, b) => Number(a.id) - Number(b.id));
  const shown = [...active, ...(options.has('--all') ? all.filter(({ id }) => id === '-') : [])];
  if (options.has('--uuid')) return succeedWith(shown.map(({ uuid }) => uuid).join('\n'));
  if (options.has('--name')) return succeedWith(shown.map(({ name }) => name).join('\n'));
  return printTable([['Id', 'Name', 'State'], ...shown.map(({ id, name, state }) => [id, name, state])]);
};

/** Creates a subcommand that operates on one libvirt domain. */
function withDomain(
  action: (call: ProgramCall, domain: LibvirtDomain, options: ParsedOptions) => ProgramResult,
): Subcommand {
  return (call, options) => {
    const [name = ''] = options.operands;
    const domain = listLibvirtDomains(call.world).find(
      (candidate) => candidate.name === name || candidate.uuid === name || String(candidate.running?.id) === name,
    );
    return domain ? action(call, domain, options) : failWith(`failed to get domain '${name}'`);
  };
}

const failAsInvalid = (verb: string, name: string, reason: string) =>
  failWith(`Failed to ${verb} domain '${name}'\nerror: Requested operation is not valid: ${reason}`);

/** Creates a subcommand that requires a running domain. */
function withRunningDomain(
  verb: string,
  action: (call: ProgramCall, name: string, running: RunningDomain) => ProgramResult,
): Subcommand {
  return withDomain((call, { name, running }) =>
    running ? action(call, name, running) : failAsInvalid(verb, name, 'domain is not running'),
  );
}

const define: Subcommand = ({ world, machine: { tree }, input }, options) => {
  const [path = ''] = options.operands;
  const text = path === '/dev/stdin' ? input.toString() : tree.readText(path);
  const failed = (reason: string) => failWith(`Failed to define domain from ${path}\nerror: ${reason}`);
  if (text === undefined) return failWith(`Failed to open file '${path}': No such file or directory`);
  let xml: string;
  try {
    xml = normalizeDomainXml(text);
  } catch (cause) {
    return failed(`(domain_definition):1: ${cause instanceof Error ? cause.message.split('\n')[0] : String(cause)}`);
  }
  const { name, uuid } = parseDomainXml(xml);
  const other = listLibvirtDomains(world).find((domain) => (domain.name === name) !== (domain.uuid === uuid));
  if (other && other.name === name)
    return failed(`operation failed: domain '${name}' already exists with uuid ${other.uuid}`);
  if (other) return failed(`operation failed: domain '${other.name}' is already defined with uuid ${uuid}`);
  writeDomainDefinition(world, name, xml);
  return succeedWith(`Domain '${name}' defined from ${path}`);
};

/** Creates a subcommand that operates on one libvirt network. */
function withNetwork(action: (tree: FileTree, network: LibvirtNetwork) => ProgramResult): Subcommand {
  return ({ machine: { tree } }, { operands: [name] }) => {
    const network = listLibvirtNetworks(tree).find((candidate) => candidate.name === name);
    const unknown = `Network not found: no network with matching name '${name}'`;
    return network ? action(tree, network) : failWith(`failed to get network '${name}'\nerror: ${unknown}`);
  };
}

const isActive = (tree: FileTree, { bridge }: LibvirtNetwork) => tree.has(getBridgeSysfsPath(bridge));

const subcommands: Readonly<Record<string, Subcommand>> = {
  define,
  destroy: withRunningDomain('destroy', ({ world }, name) => {
    const lost = world.state.running[name];
    delete world.state.running[name];
    // The cluster fences a node that loses power.
    if (lost) fenceLostNode(world, lost);
    return succeedWith(`Domain '${name}' destroyed`);
  }),
  domid: withDomain((_call, { running }) => succeedWith(String(running?.id ?? '-'))),
  domstate: withDomain((_call, { running }) => succeedWith(formatState(running))),
  // With `--list-shutoff --state`. Reason 1: shut down, 5: saved.
  domstats: ({ world }) => {
    const off = listLibvirtDomains(world).filter(({ running }) => !running);
    const reason = (name: string) => (world.dom0.tree.has(getManagedSavePath(name)) ? 5 : 1);
    return succeed(
      off.map(({ name }) => `Domain: '${name}'\n  state.state=5\n  state.reason=${reason(name)}\n\n`).join(''),
    );
  },
  dumpxml: withDomain(({ world }, { name, running }, options) => {
    const xml = readDomainDefinition(world, name) ?? running?.xml ?? '';
    if (!running || options.has('--inactive')) return succeed(`${xml}\n`);
    const nicTarget = `\n      <target dev='vnet${running.id}'/>`;
    const current = xml.replace(/^<domain type='\w+'/, `$& id='${running.id}'`);
    return succeed(`${current.replace(/<source bridge='[^']*'\/>/, `$&${nicTarget}`)}\n`);
  }),
  list,
  managedsave: withRunningDomain('save', ({ world }, name, running) => {
    world.dom0.tree.write(getManagedSavePath(name), JSON.stringify(running), 0o600);
    delete world.state.running[name];
    // A saved node drops out of the cluster and is fenced.
    fenceLostNode(world, running);
    return succeed(`\nDomain '${name}' state saved by libvirt\n\n`);
  }),
  'net-autostart': withNetwork((tree, { name }) => {
    tree.link(getAutostartLinkPath(name), getNetworkXmlPath(name));
    return succeedWith(`Network ${name} marked as autostarted`);
  }),
  'net-define': ({ machine: { tree }, input }, { operands: [path] }) => {
    if (path !== '/dev/stdin') throw new UsageError('net-define is simulated with /dev/stdin only');
    return succeedWith(`Network ${defineNetwork(tree, input.toString()).name} defined from ${path}`);
  },
  'net-destroy': withNetwork((tree, network) => {
    if (!isActive(tree, network))
      return failWith(
        `Failed to destroy network ${network.name}\nerror: Requested operation is not valid: network is not active`,
      );
    tree.remove(getBridgeSysfsPath(network.bridge));
    return succeedWith(`Network ${network.name} destroyed`);
  }),
  'net-dumpxml': withNetwork((_tree, { xml }) => succeed(`${xml}\n`)),
  'net-start': withNetwork((tree, network) => {
    const { name, bridge } = network;
    const active = 'Requested operation is not valid: network is already active';
    if (isActive(tree, network)) return failWith(`Failed to start network ${name}\nerror: ${active}`);
    addBridge(tree, bridge);
    return succeedWith(`Network ${name} started`);
  }),
  resume: withRunningDomain('resume', ({ world }, name, running) => {
    if (running.state !== 'paused')
      return failWith(
        `Failed to resume domain '${name}'\nerror: Requested operation is not valid: domain is already running`,
      );
    running.state = 'running';
    // A domain that was created paused has not booted yet. Any other resumes where it left off.
    if (Object.keys(running.loaded).length === 0) bootGuest(world, name);
    return succeedWith(`Domain '${name}' resumed`);
  }),
  shutdown: withRunningDomain('shutdown', (_call, name, running) => {
    running.stopping ??= Date.now();
    return succeedWith(`Domain '${name}' is being shutdown`);
  }),
  start: withDomain(({ world, midway }, { name, running }) => {
    if (running) return failWith('Domain is already active');
    if (startLibvirtDomain(world, name, midway)) return succeedWith(`Domain '${name}' started`);
    const reason = findDomainStartError(world, readDomainDefinition(world, name) ?? '');
    return failWith(`Failed to start domain '${name}'\nerror: ${reason}`);
  }),
  suspend: withRunningDomain('suspend', ({ world }, name, running) => {
    running.state = 'paused';
    // A paused node drops out of the cluster and is fenced.
    if (fenceLostNode(world, running)) fenceGuest(world, name, 'reboot');
    return succeedWith(`Domain '${name}' suspended`);
  }),
  undefine: withDomain(({ world }, { name }, options) => {
    if (readDomainDefinition(world, name) === undefined)
      return failAsInvalid('undefine', name, 'cannot undefine transient domain');
    if (world.dom0.tree.has(getManagedSavePath(name)) && !options.has('--managed-save'))
      return failWith('Refusing to undefine while domain managed save image exists');
    world.dom0.tree.remove(getManagedSavePath(name));
    removeDomainDefinition(world, name);
    return succeedWith(`Domain '${name}' has been undefined`);
  }),
};
