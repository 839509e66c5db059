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
import { getBootStage } from './guests.ts';
import { isUnitEnabled } from './packages.ts';
import { daemonReload, readUnitOverrides, stripServiceSuffix, packagedUnits } from './unit-files.ts';
import { startUnit } from './start-unit.ts';
import { stopUnit, unitExists } from './units.ts';

/** systemctl(1) from systemd 252. Output and exit codes were recorded on a real dom0. */
export const systemctl: ProgramHandler = (call) => {
  const options = getopt(call.args, [], ['-p', '--timestamp']);
  const [verb = '', ...names] = options.operands;
  if (!Object.hasOwn(subcommands, verb)) return fail(1, `Unknown command verb ${verb}.`);
  return (subcommands[verb] as Subcommand)(call, names.map(stripServiceSuffix), options);
};

type Subcommand = (call: ProgramCall, names: readonly string[], options: ParsedOptions) => ProgramResult;

const getActiveState = ({ machine }: ProgramCall, unit: string) => machine.state.services[unit]?.active ?? 'inactive';

/** systemd keeps running and enabled units in memory. It rereads all others from disk each time. */
const isLoaded = (call: ProgramCall, unit: string) =>
  getActiveState(call, unit) !== 'inactive' || isUnitEnabled(call.machine.tree, unit);

const isActive: Subcommand = (call, names) => {
  const states = names.map((unit) => getActiveState(call, unit));
  return { code: states.includes('active') ? 0 : 3, stdout: states.map((state) => `${state}\n`).join('') };
};

/** Formats a time as `--timestamp=us+utc` does. */
const formatTimestamp = (date: Date) =>
  `${date.toUTCString().slice(0, 3)} ${date.toISOString().slice(0, 10)} ${date.toISOString().slice(11, 19)}.000000 UTC`;

/** Prints properties in systemd's order, regardless of the order requested. */
const show: Subcommand = (call, names, options) => {
  const requested = options.values('-p').flatMap((text) => text.split(','));
  if (requested.includes('ExecMainStartTimestamp') && options.value('--timestamp') !== 'us+utc')
    throw new UsageError('times are simulated with --timestamp=us+utc only');
  const blocks = names.map((unit) => {
    const { machine } = call;
    const service = machine.state.services[unit];
    const exists = unitExists(machine, unit);
    const onDisk = readUnitOverrides(machine.tree, unit);
    const loaded = isLoaded(call, unit) ? (machine.state.loaded[unit] ?? '') : onDisk;
    const started = service && formatTimestamp(new Date(service.started * 1000));
    let unitFileState = '';
    if (exists) unitFileState = isUnitEnabled(machine.tree, unit) ? 'enabled' : 'disabled';
    const properties: Readonly<Record<string, string>> = {
      ExecMainStartTimestamp: started ?? '',
      LoadState: exists ? 'loaded' : 'not-found',
      ActiveState: getActiveState(call, unit),
      UnitFileState: unitFileState,
      NeedDaemonReload: exists && loaded !== onDisk ? 'yes' : 'no',
    };
    const lines = Object.entries(properties).filter(([name]) => requested.length === 0 || requested.includes(name));
    return lines.map(([name, value]) => `${name}=${value}\n`).join('');
  });
  return succeed(blocks.join('\n'));
};

/** Creates a subcommand that modifies units. It does nothing if any of them is unknown. */
function createUnitSubcommand(verb: string, change: (call: ProgramCall, unit: string) => ProgramResult): Subcommand {
  return (call, names) => {
    const unknown = names.find((unit) => !unitExists(call.machine, unit));
    if (unknown !== undefined) {
      const reason = `Unit ${unknown}.service not ${verb === 'stop' ? 'loaded' : 'found'}.`;
      return fail(5, `Failed to ${verb} ${unknown}.service: ${reason}`);
    }
    const refused = names.find((unit) => packagedUnits[unit]?.refusesManualControl);
    if (refused !== undefined) {
      const reason = 'may be requested by dependency only (it is configured to refuse manual start/stop)';
      return fail(4, `Failed to ${verb} ${refused}.service: Operation refused, unit ${refused}.service ${reason}.`);
    }
    let stderr = '';
    for (const unit of names) {
      const result = change(call, unit);
      if (result.code !== 0) return result;
      stderr += result.stderr ?? '';
    }
    return succeed('', stderr);
  };
}

/** Returns systemd's warning if a unit has changed on disk. systemd still starts the version that it loaded. */
function checkForStaleUnit(call: ProgramCall, unit: string): string {
  const { machine } = call;
  if (!isLoaded(call, unit)) {
    delete machine.state.loaded[unit];
    return '';
  }
  if ((machine.state.loaded[unit] ?? '') === readUnitOverrides(machine.tree, unit)) return '';
  return (
    `Warning: The unit file, source configuration file or drop-ins of ${unit}.service changed on disk. ` +
    "Run 'systemctl daemon-reload' to reload units.\n"
  );
}

function start(call: ProgramCall, unit: string, { restart = false } = {}): ProgramResult {
  const stderr = checkForStaleUnit(call, unit);
  if (restart) stopUnit(call.world, call.machine, unit);
  const result = startUnit(call.world, call.machine, unit, call.midway);
  return { ...result, stderr: stderr + (result.stderr ?? '') };
}

/** `is-system-running`: a guest is `starting` until it has finished booting. */
const isSystemRunning: Subcommand = ({ world, machine }) => {
  if (machine.running && getBootStage(world, machine.running) !== 'booted') return { code: 1, stdout: 'starting\n' };
  const degraded = Object.values(machine.state.services).some(({ active }) => active === 'failed');
  return { code: degraded ? 1 : 0, stdout: degraded ? 'degraded\n' : 'running\n' };
};

const subcommands: Readonly<Record<string, Subcommand>> = {
  'daemon-reload': ({ machine }) => {
    daemonReload(machine);
    return succeed();
  },
  'is-active': isActive,
  'is-system-running': isSystemRunning,
  // The simulated systemd has no start limit.
  'reset-failed': createUnitSubcommand('reset-failed', ({ machine: { state } }, unit) => {
    if (state.services[unit]?.active === 'failed') delete state.services[unit];
    return succeed();
  }),
  restart: createUnitSubcommand('restart', (call, unit) => start(call, unit, { restart: true })),
  show,
  start: createUnitSubcommand('start', (call, unit) => start(call, unit)),
  stop: createUnitSubcommand('stop', (call, unit) => {
    stopUnit(call.world, call.machine, unit);
    return succeed();
  }),
};
