import type { SimulatedWorld } from './world.ts';

export const totalMemoryMiB = 8192;

/** The memory that the hypervisor itself uses. */
export const xenMemoryMiB = 230;

/** The size of a Debian host. */
const hostMemoryMiB = 3072;

/** Without dom0_mem=, Xen 3.0.3 gives dom0 all but this much (xen/arch/x86/domain_build.c). */
const freeAfterRhel5BootMiB = 128;

/** What the hypervisor needs for each domain, on top of the domain's own memory. */
export const domainOverheadMiB = 2;

/** Returns the memory that the running guests take. */
export const getGuestMemoryMiB = ({ state }: SimulatedWorld): number =>
  Object.values(state.running).reduce((sum, { domain }) => sum + domain.maxMemoryKiB / 1024 + domainOverheadMiB, 0);

/** Returns the memory left for guests. With xl, the result is negative if dom0 has ballooned down. */
export function getFreeMemoryMiB(world: SimulatedWorld): number {
  const { dom0ShrunkMiB } = world.state;
  const { memory, fixedDom0 } = world.faults;
  const isStockRhel5 = dom0ShrunkMiB !== undefined && !fixedDom0;
  const afterBoot = memory ?? (isStockRhel5 ? freeAfterRhel5BootMiB : totalMemoryMiB - xenMemoryMiB - hostMemoryMiB);
  return Math.floor(afterBoot + (dom0ShrunkMiB ?? 0) - getGuestMemoryMiB(world));
}
