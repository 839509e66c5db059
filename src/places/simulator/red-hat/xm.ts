import { FileTree } from '../file-tree.ts';
import { abortInstallation } from './anaconda.ts';
import { bootGuest } from '../boot.ts';
import { type ProgramCall, fail, getopt, type ProgramHandler, succeed, type ProgramResult } from '../call.ts';
import { getFreeMemoryMiB } from '../memory.ts';
import type { RunningDomain } from '../state.ts';
import type { SimulatedWorld } from '../world.ts';
import { logLostNode, fenceUnresponsiveNode } from './fence-domain.ts';
import { parseXmConfig } from './xm-config.ts';
import { renderXmListLong, renderXmList } from './xm-list.ts';
import { findXendCreateError, createXendDomain } from './xm-start.ts';

/** xm(1) from Xen 3.0.3 and 3.1 (RHEL 5). It queries xend, which tracks only running domains. */
export const xm: ProgramHandler = (call) => {
  const [verb = 'help', ...args] = call.args;
  if (!Object.hasOwn(subcommands, verb))
    return fail(
      1,
      `Error: Subcommand ${verb} not found!\n` +
        'Usage: xm <subcommand> [args]\n\n' +
        'For complete list of subcommands run: xm help',
    );
  if (call.machine.state.services.xend === undefined)
    return fail(1, 'Error: Unable to connect to xend: Connection refused. Is xend running?');
  return (subcommands[verb] as Subcommand)(call, args);
};

type Subcommand = (call: ProgramCall, args: readonly string[]) => ProgramResult;

const failWith = (text: string) => fail(1, `Error: ${text}`);
const failUnknownDomain = (name: string) => failWith(`Domain '${name}' does not exist.`);

const list: Subcommand = ({ world }, args) => {
  const options = getopt(args, ['--long', '-l', '-v']);
  const text = renderXmList(world, options.operands);
  const missing = options.operands.find((name) => renderXmList(world, [name]) === undefined);
  if (text === undefined) return failUnknownDomain(missing ?? '');
  return succeed(options.has('--long', '-l') ? renderXmListLong(world) : text);
};

/** Finds a domain by name or ID. */
function findDomain(world: SimulatedWorld, name: string): [string, RunningDomain] | undefined {
  return Object.entries(world.state.running).find(([domainName, { id }]) => domainName === name || String(id) === name);
}

/** Creates a subcommand that operates on one domain other than dom0. */
function withDomain(action: (call: ProgramCall, name: string, running: RunningDomain) => ProgramResult): Subcommand {
  return (call, args) => {
    const [name = ''] = getopt(args, ['-w', '-a', '-H', '-R', '-f']).operands;
    const domain = findDomain(call.world, name);
    if (name === 'Domain-0' || name === '0') return failWith("(1, 'Operation not permitted')");
    return domain ? action(call, ...domain) : failUnknownDomain(name);
  };
}

/** `xm create FILE`. If FILE does not exist, xm looks for it in /etc/xen. */
const create: Subcommand = ({ world, machine: { tree }, midway }, args) => {
  const options = getopt(args, ['-q', '-p', '-c']);
  const [fileArg = ''] = options.operands;
  if (options.has('-p', '-c')) return failWith('only FILE is simulated');
  const path = tree.has(fileArg) ? fileArg : `/etc/xen/${fileArg}`;
  const text = tree.readText(path);
  if (text === undefined || options.operands.length !== 1) return failWith(`Unable to open config file: ${fileArg}`);
  const config = parseXmConfig(text, path.replace(/.*\//, ''));
  if (typeof config === 'string') return fail(1, config);
  const output = `Using config file "${path}".\n`;
  const existing = config.name === 'Domain-0' ? { id: 0 } : world.state.running[config.name];
  const reason = existing
    ? `Domain '${config.name}' already exists with ID '${existing.id}'`
    : findXendCreateError(world, config);
  if (reason !== undefined) return fail(1, `Error: ${reason}`, output);
  createXendDomain(world, config, midway);
  return succeed(`${output}Started domain ${config.name}\n`);
};

const destroy = withDomain(({ world }, name, running) => {
  delete world.state.running[name];
  const root = running.installs && world.images.findFilesystemRoot(running.installs.image);
  if (root !== undefined) abortInstallation(new FileTree(root, () => world.state.clock));
  logLostNode(world, running);
  return succeed();
});

const unpause = withDomain(({ world }, name, running) => {
  if (running.state !== 'paused') return succeed();
  running.state = 'running';
  // A domain that was created paused has not booted yet. Any other resumes where it left off.
  if (running.since === 0) bootGuest(world, name);
  return succeed();
});

/** Prints only the line that lab reads. */
const info: Subcommand = ({ world }) => succeed(`free_memory            : ${getFreeMemoryMiB(world)}\n`);

const subcommands: Readonly<Record<string, Subcommand>> = {
  create,
  destroy,
  domid: ({ world }, [name = '']) => {
    const id = name === 'Domain-0' ? 0 : findDomain(world, name)?.[1].id;
    return id === undefined ? failUnknownDomain(name) : succeed(`${id}\n`);
  },
  info,
  list,
  pause: withDomain(({ world }, _name, running) => {
    running.state = 'paused';
    fenceUnresponsiveNode(world, running);
    return succeed();
  }),
  shutdown: withDomain((_call, _name, running) => {
    // Paused domains and installers ignore shutdown requests.
    if (running.state !== 'paused' && !running.installs) running.stopping ??= Date.now();
    return succeed();
  }),
  unpause,
};
