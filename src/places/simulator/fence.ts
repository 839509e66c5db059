import { removeStaleGuestUnits } from './lab-units.ts';
import { startLibvirtDomain } from './libvirt.ts';
import { startUnit } from './start-unit.ts';
import type { SimulatedWorld } from './world.ts';

/**
 * Fences a domain as fence_virtd (fence-agents, agents/virt/server/libvirt.c) and lab's built-in daemon do.
 * @returns whether the operation succeeded
 */
export function fenceGuest(world: SimulatedWorld, name: string, operation: string): boolean {
  const wasRunning = world.state.running[name] !== undefined;
  if (operation !== 'on') delete world.state.running[name];
  if (operation === 'off' || (operation === 'reboot' && !wasRunning)) return true;
  if (!world.isXen) return startLibvirtDomain(world, name);
  removeStaleGuestUnits(world);
  return startUnit(world, world.dom0, `lab-guest-${name.replaceAll('.', '_')}`).code === 0;
}
