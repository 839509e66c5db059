import { withStateLock } from './state-lock.ts';
import { reconcileGfs2Mounts } from './gfs2.ts';
import { listRunningGuests } from './guests.ts';
import { removeStaleGuestUnits } from './lab-units.ts';
import type { SimulatorOptions } from './options.ts';
import { runStartupFencing } from './red-hat/fence-domain.ts';
import { updateXvmdReadiness } from './red-hat/xvmd.ts';
import { withReadCache } from './read-cache.ts';
import { finishPendingStarts } from './start-unit.ts';
import { SimulatedWorld } from './world.ts';

/** How long a guest takes to shut down, as a fraction of the boot time. */
const shutdownFraction = 0.6;

/** Loads the current state of the simulated machines, for reading or modification. */
export class WorldStore {
  readonly #options: SimulatorOptions;
  #readOnlyWorld: SimulatedWorld | undefined;

  constructor(options: SimulatorOptions) {
    this.#options = options;
  }

  /** Returns the world shared by all reads in this event loop turn. Unshared, reading 16 guests takes seconds. */
  openReadOnly(): SimulatedWorld {
    this.#readOnlyWorld ??= this.#open(false);
    setImmediate(() => {
      this.#readOnlyWorld = undefined;
    });
    return this.#readOnlyWorld;
  }

  /** Applies a change. Later reads see it, even in the same event loop turn. */
  change<T>(work: (world: SimulatedWorld) => T): T {
    this.#readOnlyWorld = undefined;
    return withStateLock(this.#options.directory, () => work(this.#open(true)));
  }

  /** Loads the world and applies time-driven changes, such as a guest completing its shutdown. */
  #open(isWritable: boolean): SimulatedWorld {
    const world = new SimulatedWorld(this.#options, isWritable);
    for (const [name, { stopping, installs }] of Object.entries(world.state.running)) {
      const hasShutDown = stopping !== undefined && world.bootTimesSince(stopping) > shutdownFraction;
      if (hasShutDown || (installs && installs.until < Date.now())) delete world.state.running[name];
    }
    removeStaleGuestUnits(world);
    if (isWritable) world.images.completeRename();
    finishPendingStarts(world, [world.dom0, ...listRunningGuests(world)]);
    withReadCache(() => reconcileGfs2Mounts(world), isWritable ? undefined : world.readCache);
    runStartupFencing(world);
    updateXvmdReadiness(world, world.dom0);
    return world;
  }
}
