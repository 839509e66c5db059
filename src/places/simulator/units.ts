import { fail, succeed, type ProgramResult } from './call.ts';
import { startCorosync, updateWaitForAll } from './corosync.ts';
import { startFenceVirtd } from './fence-virtd.ts';
import { appendJournalEntry } from './journal.ts';
import { startFenceDaemon, stopGuestUnit } from './lab-units.ts';
import { isUnitEnabled, isPackageInstalled } from './packages.ts';
import { startSbd } from './sbd.ts';
import type { DaemonStartResult } from './state.ts';
import { daemonReload, readUnitOverrides, findUnitDefinition, packagedUnits } from './unit-files.ts';
import type { SimulatedMachine, SimulatedWorld } from './world.ts';

/** Simulates what a unit's main process does when it starts. */
type ExecStart = (world: SimulatedWorld, machine: SimulatedMachine, unit: string) => DaemonStartResult;

const daemons: Readonly<Record<string, ExecStart>> = {
  corosync: startCorosync,
  fence_virtd: startFenceVirtd,
  'lab-fence': startFenceDaemon,
  sbd: startSbd,
};

const startDaemon: ExecStart = (world, machine, unit) =>
  daemons[unit.replace(/@.*|(?<=^lab-\w+)-.*/, '')]?.(world, machine, unit) ?? { is: 'running' };

export function unitExists({ tree }: SimulatedMachine, unit: string): boolean {
  const definition = findUnitDefinition(tree, unit);
  return definition !== undefined && isPackageInstalled(tree, definition.package);
}

/**
 * Runs systemd's start job for a unit. Required units start first.
 * @param midway - where a kill leaves the unit activating
 * @param execStart - needed for a unit that is not a daemon
 */
export function runStartJob(
  world: SimulatedWorld,
  machine: SimulatedMachine,
  unit: string,
  midway: () => void = () => {},
  execStart = startDaemon,
): ProgramResult {
  const { state, name } = machine;
  const previous = state.services[unit];
  if (previous?.active === 'active') return succeed();
  const definition = findUnitDefinition(machine.tree, unit);
  // systemd loads the unit file on first use.
  state.loaded[unit] ??= readUnitOverrides(machine.tree, unit);
  for (const required of definition?.requires ?? []) {
    const dependencyResult = runStartJob(world, machine, required);
    if (dependencyResult.code !== 0 || state.services[required]?.active !== 'active')
      return fail(1, `A dependency job for ${unit}.service failed. See 'journalctl -xe' for details.`);
  }
  for (const [other, { requiredBy, before: orderedBefore }] of Object.entries(packagedUnits)) {
    if (!requiredBy?.includes(unit) || !unitExists(machine, other) || !isUnitEnabled(machine.tree, other)) continue;
    runStartJob(world, machine, other);
    if (orderedBefore?.includes(unit) && state.services[other]?.active !== 'active')
      return fail(1, `A dependency job for ${unit}.service failed. See 'journalctl -xe' for details.`);
  }
  const log = (text: string) => appendJournalEntry(world, name, unit, 'systemd[1]', text);
  const title = `${unit}.service - ${definition?.description}`;
  // A unit that is still activating keeps its PID and start time.
  const { pid, started, since } =
    previous?.active === 'activating'
      ? previous
      : { pid: world.nextPid(), started: world.state.clock, since: Date.now() };
  const stamp = { pid, started, since };
  state.services[unit] = { ...stamp, active: 'activating' };
  log(`Starting ${title}...`);
  world.save();
  midway();
  const outcome = execStart(world, machine, unit);
  if (outcome.is === 'skipped') {
    delete state.services[unit];
    log(`${title} was skipped because of an unmet condition check (${outcome.why}).`);
    return succeed();
  }
  if (outcome.is === 'failed') {
    state.services[unit] = { ...stamp, active: 'failed' };
    for (const line of outcome.lines) appendJournalEntry(world, name, unit, `${unit}[${stamp.pid}]`, line);
    log(`${unit}.service: Failed with result 'exit-code'.`);
    // A unit with Type=simple counts as started as soon as its process exists, even if the process then fails.
    if (/^Type=simple$/m.test(state.loaded[unit] ?? '')) return succeed();
    const see = `See "systemctl status ${unit}.service" and "journalctl -xeu ${unit}.service" for details.`;
    return fail(1, `Job for ${unit}.service failed because the control process exited with error code.\n${see}`);
  }
  const { is: _, ...daemonState } = outcome;
  state.services[unit] = { ...stamp, active: 'active', ...daemonState };
  log(`Started ${title}.`);
  if (unit === 'corosync') updateWaitForAll(world);
  if (unit === 'pacemaker') appendJournalEntry(world, name, unit, 'pacemaker-fenced[901]', 'Starting Pacemaker fencer');
  return succeed();
}

/** `systemctl stop`. Units that require this one stop first. */
export function stopUnit(world: SimulatedWorld, machine: SimulatedMachine, unit: string): void {
  const { state, name } = machine;
  for (const [other, { requires, partOf }] of Object.entries(packagedUnits))
    if (requires?.includes(unit) || partOf === unit) stopUnit(world, machine, other);
  if (!state.services[unit]) return;
  stopGuestUnit(world, unit);
  if (unit === 'pacemaker')
    appendJournalEntry(world, name, unit, 'pacemaker-fenced[901]', "Caught 'Terminated' signal");
  delete state.services[unit];
  appendJournalEntry(
    world,
    name,
    unit,
    'systemd[1]',
    `Stopped ${unit}.service - ${findUnitDefinition(machine.tree, unit)?.description}.`,
  );
}

/** Loads the unit files and starts the enabled units, as systemd does at boot. */
export function startEnabledUnits(world: SimulatedWorld, machine: SimulatedMachine): void {
  daemonReload(machine);
  for (const unit of Object.keys(packagedUnits))
    if (unitExists(machine, unit) && !packagedUnits[unit]?.refusesManualControl && isUnitEnabled(machine.tree, unit))
      runStartJob(world, machine, unit);
}
