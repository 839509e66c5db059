import { sha256 } from './checksums.ts';
import type { DaemonStartResult } from './state.ts';
import type { SimulatedMachine, SimulatedWorld } from './world.ts';

/** The units that lab installs on a dom0: one per guest, and one for the fence daemon. */

/** Returns the guest that a unit runs, if it is one of lab's guest units. */
export const parseGuestUnitName = (unit: string) => /^lab-guest-(.+)$/.exec(unit)?.[1]?.replaceAll('_', '.');

/** Stops the domain, as the unit's ExecStop= commands do. */
export function stopGuestUnit(world: SimulatedWorld, unit: string): void {
  const name = parseGuestUnitName(unit);
  if (name !== undefined && world.dom0.state.services[unit]?.active === 'active') delete world.state.running[name];
}

/** Deactivates the units whose domains are gone. A guest's unit stops when the domain's processes exit. */
export function removeStaleGuestUnits({ dom0: { state }, state: { running } }: SimulatedWorld): void {
  for (const [unit, { active }] of Object.entries(state.services)) {
    const name = parseGuestUnitName(unit);
    if (name !== undefined && active === 'active' && !running[name]) delete state.services[unit];
  }
}

/** Simulates starting src/drivers/fencing/fence-daemon/daemon.py, or reports why it cannot start. */
export function startFenceDaemon(
  world: SimulatedWorld,
  { state, tree }: SimulatedMachine,
  unit: string,
): DaemonStartResult {
  const text = state.loaded[unit] ?? '';
  const option = (name: string) => new RegExp(`--${name} (\\S+)`).exec(text)?.[1] ?? '';
  const failWith = (line: string): DaemonStartResult => ({ is: 'failed', lines: [line] });
  const program = /^ExecStart=python3 -I (\S+)/m.exec(text)?.[1] ?? '';
  // Stamp hand-edited files with the simulated time, so that they do not appear newer than the daemon.
  if (world.isWritable) tree.restampEditedFiles('/etc');
  const key = tree.read(option('key'));
  const bridge = option('bridge');
  const port = Number(option('port'));
  if (!tree.has(program)) return failWith(`python3: can't open file '${program}'`);
  if (!key?.length) return failWith(`Could not read key file ${option('key')}`);
  if (!tree.has(`/sys/class/net/${bridge}`)) return failWith('OSError: [Errno 19] No such device');
  if (Object.values(state.services).some(({ listener }) => listener?.port === port))
    return failWith('OSError: [Errno 98] Address already in use');
  const guests = [...text.matchAll(/^ +([^\s,]+),([^\s,]+),([^\s,]+),/gm)].map(([, name = '', uuid = '', ip = '']) => ({
    name,
    uuid,
    ip,
  }));
  const group = { ips: ['127.0.0.1', ...guests.map(({ ip }) => ip)], domains: guests.map(({ name }) => name) };
  const listener = { address: option('group'), port, interface: bridge, key: sha256(key.subarray(0, 4096)) };
  return { is: 'running', listener: { ...listener, verbose: true, groups: [group], guests } };
}
