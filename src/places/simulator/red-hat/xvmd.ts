import { sha256 } from '../checksums.ts';
import { UsageError, type ProgramHandler, getopt, succeed, type ParsedOptions } from '../call.ts';
import type { FenceListenerConfig, ServiceState } from '../state.ts';
import type { SimulatedMachine, SimulatedWorld } from '../world.ts';
import { getCmanState, getCmanQuorum } from './cman.ts';
import { readRpmVersion } from './rpms.ts';

/** Flags added between cman 2.0.74 and 2.0.98. */
const newerFlags = ['-L', '-X', '-I', '-U'];

/** All flags. Those that take a value end with a space. */
const allFlags = ['-d', '-f', '-i ', '-a ', '-p ', '-I ', '-C ', '-c ', '-k ', '-u', '-h', '-X', '-L', '-U ', '-V'];

/** Lists the flags that this machine's fence_xvmd supports. */
function listSupportedFlags({ tree }: SimulatedMachine): readonly string[] {
  const isNewer = Number(/^2\.0\.(\d+)/.exec(readRpmVersion(tree, 'cman') ?? '')?.[1] ?? 0) > 73;
  return allFlags.filter((flag) => isNewer || !newerFlags.includes(flag.trim()));
}

const formatUsage = (machine: SimulatedMachine) =>
  `usage: fence_xvmd [args]\n${listSupportedFlags(machine)
    .map((flag) => `  ${flag}\n`)
    .join('')}`;

/** Parses the command line. Returns undefined if this fence_xvmd does not support one of the flags. */
function parseFlags(machine: SimulatedMachine, args: readonly string[]): ParsedOptions | undefined {
  const flags = listSupportedFlags(machine);
  const booleanFlags = flags.filter((flag) => !flag.includes(' '));
  const valueFlags = flags.filter((flag) => flag.includes(' ')).map((flag) => flag.trim());
  try {
    return getopt(args, booleanFlags, valueFlags);
  } catch (error) {
    if (error instanceof UsageError) return undefined;
    throw error;
  }
}

/** fence_xvmd(8) in the background. It always exits with 0, because it forks before anything can go wrong. */
export const fenceXvmd: ProgramHandler = ({ world, machine, args, midway }) => {
  const options = parseFlags(machine, args);
  if (!options || options.has('-h')) return succeed(formatUsage(machine));
  if (options.has('-f')) throw new UsageError('-f is simulated with nohup and & only');
  startXvmd(world, machine, args);
  midway();
  return succeed();
};

/**
 * Starts fence_xvmd. Startup failures are reported only in the log.
 * @param log - the file that captures its terminal output
 */
export function startXvmd(
  world: SimulatedWorld,
  machine: SimulatedMachine,
  args: readonly string[],
  log?: string,
): void {
  const { tree, state } = machine;
  const options = parseFlags(machine, args);
  const writeLog = (text: string) => log !== undefined && tree.write(log, text);
  if (!options) return void writeLog(formatUsage(machine));
  if (!['xen:///', undefined].includes(options.value('-U'))) throw new UsageError('-U is simulated with xen:/// only');
  const debug = options.count('-d');
  const foreground = options.has('-f');
  const keyFile = options.value('-k') ?? '/etc/cluster/fence_xvm.key';
  const key = tree.read(keyFile)?.subarray(0, 4096);
  let output = debug > 0 ? `Debugging threshold is now ${debug}\n` : '';
  if (!key) output += `Could not read ${keyFile}; operating without authentication\n`;
  const device = options.value('-I');
  if (device !== undefined && !tree.has(`/sys/class/net/${device}`))
    return void writeLog(`${output}Failed to find interface ${device}: No such device\n`);
  if (state.services.fence_xvmd)
    return void writeLog(`${output}Failed to bind multicast receive socket to 225.0.0.12: Address already in use\n`);
  writeLog(output);
  const listener: FenceListenerConfig = {
    address: options.value('-a') ?? '225.0.0.12',
    port: Number(options.value('-p') ?? 1229),
    interface: device ?? '',
    key: key && sha256(key),
    verbose: foreground && debug > 2,
  };
  const xvmd = { argv: ['fence_xvmd', ...args], alone: options.has('-L'), foreground, log, ready: false };
  const started = { pid: world.nextPid(), started: world.state.clock, since: Date.now() };
  state.services.fence_xvmd = { active: 'active', ...started, listener, xvmd };
  updateXvmdReadiness(world, machine);
}

/** Marks fence_xvmd as ready once it can bind its port. Without -L, that requires dom0's cman to have quorum. */
export function updateXvmdReadiness(world: SimulatedWorld, machine: SimulatedMachine): void {
  const service = machine.state.services.fence_xvmd;
  const xvmd = service?.xvmd;
  if (!service || !xvmd || xvmd.ready) return;
  const cman = getCmanState(machine);
  const isMember = cman?.fenceDomain === true && getCmanQuorum(world, machine).quorate;
  if (!xvmd.alone && !isMember) return;
  xvmd.ready = true;
}

/** Appends to fence_xvmd's output if it is running in the foreground with -ddd. */
export function appendXvmdLog(
  { dom0: { tree } }: SimulatedWorld,
  { listener, xvmd }: ServiceState,
  text: string,
): void {
  if (listener?.verbose && xvmd?.log !== undefined) tree.append(xvmd.log, text);
}

export function stopXvmd({ state }: SimulatedMachine): void {
  delete state.services.fence_xvmd;
}
