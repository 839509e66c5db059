import { domainOverheadMiB, getFreeMemoryMiB, getGuestMemoryMiB, totalMemoryMiB, xenMemoryMiB } from '../memory.ts';
import type { SimulatedWorld } from '../world.ts';

export const xendConfigPath = '/etc/xen/xend-config.sxp';

/** dom0's size if Xen was booted with dom0_mem=. */
const fixedDom0MiB = 256;

/** Returns the size of a RHEL 5 dom0, which has all the memory that is neither free nor a guest's. */
export function getDom0MemoryMiB(world: SimulatedWorld): number {
  if (world.faults.fixedDom0) return fixedDom0MiB;
  return totalMemoryMiB - xenMemoryMiB - getFreeMemoryMiB(world) - getGuestMemoryMiB(world);
}

/**
 * Makes room for a domain as xend does (xend/balloon.py in Xen 3.0.3): it shrinks dom0, but not below dom0-min-mem,
 * and not at all if that is 0 or unset. dom0 never grows back.
 * @returns whether the memory is now free
 */
export function freeMemoryForDomain(world: SimulatedWorld, memoryMiB: number): boolean {
  const missingMiB = memoryMiB + domainOverheadMiB - getFreeMemoryMiB(world);
  if (missingMiB <= 0) return true;
  const minimumMiB = Number(/^\(dom0-min-mem (\d+)\)/m.exec(world.dom0.tree.readText(xendConfigPath) ?? '')?.[1]);
  if (!minimumMiB || getDom0MemoryMiB(world) - missingMiB < minimumMiB) return false;
  world.state.dom0ShrunkMiB = (world.state.dom0ShrunkMiB ?? 0) + missingMiB;
  return true;
}
