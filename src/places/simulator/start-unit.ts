import type { ProgramResult } from './call.ts';
import { parseGuestUnitName } from './lab-units.ts';
import type { DaemonStartResult } from './state.ts';
import { runStartJob } from './units.ts';
import type { SimulatedMachine, SimulatedWorld } from './world.ts';
import { xlCreate } from './xl-create.ts';

/* Starts any unit, including one that boots a guest. Booting starts only daemons, so it needs only units.ts. */

/** Runs `xl create`. */
function startGuestUnit(world: SimulatedWorld, { state, tree }: SimulatedMachine, unit: string): DaemonStartResult {
  const text = state.loaded[unit] ?? '';
  const saved = /^AssertPathExists=!(.+)$/m.exec(text)?.[1];
  if (saved !== undefined && tree.has(saved)) return { is: 'failed', lines: ['Assertion failed'] };
  // The last argument of ExecStartPre= is the disk that no other domain may be using.
  const disk = /^ExecStartPre=.* "(.*)"$/m.exec(text)?.[1] ?? '';
  const [user] =
    Object.entries(world.state.running).find(([, { domain }]) =>
      Object.values(domain.hardware.images).includes(disk),
    ) ?? [];
  if (user !== undefined) return { is: 'failed', lines: [`${disk} is used by domain ${user}`] };
  const path = /^ExecStart=xl create (\S+)$/m.exec(text)?.[1] ?? '';
  const { code, stderr = '' } = xlCreate(world, path, state.services[unit]?.since);
  return code === 0 ? { is: 'running' } : { is: 'failed', lines: stderr.trimEnd().split('\n') };
}

/** `systemctl start`. If it is killed midway, the unit is still activating. */
export const startUnit = (
  world: SimulatedWorld,
  machine: SimulatedMachine,
  unit: string,
  midway?: () => void,
): ProgramResult =>
  runStartJob(world, machine, unit, midway, parseGuestUnitName(unit) === undefined ? undefined : startGuestUnit);

/** Completes start jobs whose systemctl was killed, since systemd carries on without it. */
export function finishPendingStarts(world: SimulatedWorld, machines: readonly SimulatedMachine[]): void {
  for (const machine of machines) {
    for (const [unit, service] of Object.entries(machine.state.services)) {
      if (service.active !== 'activating' || world.bootTimesSince(service.since) < 0.5) continue;
      startUnit(world, machine, unit);
    }
  }
}
