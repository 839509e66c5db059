import type { Guest, Lab } from '../../src/config/lab.ts';
import type { NodesOnlyLab } from '../../src/config/nodes.ts';
import { getDrivers } from '../../src/drivers/index.ts';
import type { Step } from '../../src/model/step.ts';
import { ensureBootstrapped } from '../../src/steps/bootstrap.ts';
import type { RecipeBuilder } from '../../src/steps/chapter.ts';
import { ensureGuestSetup } from '../../src/steps/guest-setup.ts';
import { ensureMountsCopied } from '../../src/steps/mounts/copied-mounts.ts';
import type { GuestProbes } from '../../src/steps/reboots.ts';
import { needsMountCopies } from './mounts.ts';

function createGuestProbes(lab: Lab, guest: Guest): GuestProbes {
  const { hypervisor, system } = getDrivers(lab);
  return {
    hasBooted: async (reader) => (await system.bootState(reader)).done,
    isPoweredOn: (readers) => hypervisor.isRunning(readers, guest),
  };
}

/**
 * Adds the steps that apply `mounts` and `setup` from lab.yaml to the running guests.
 * @param bootSteps - the steps that must finish first
 */
export function addGuestSetupSteps({ on, onEach }: RecipeBuilder, lab: Lab, bootSteps: readonly Step[]): void {
  // Copy the directories to guests that cannot mount them.
  const recipients = needsMountCopies(lab) ? lab.guests : [];
  const copies = onEach(recipients).step('mounts', ({ name }) => ensureMountsCopied(name, lab.mounts));

  // Set up one guest at a time, because upgrading the cluster software stops the cluster on that guest.
  const options = { lacksSystemd: getDrivers(lab).system.lacksSystemd, guests: lab.guests };
  let after = [...bootSteps, ...copies];
  for (const guest of lab.guests) {
    const { name, setup } = guest;
    if (!setup) continue;
    const task = ensureGuestSetup(`Set up ${name}`, setup, { ...options, probes: createGuestProbes(lab, guest) });
    after = [...after, on(name).step(`setup-${name}`, task, { after })];
  }
}

/** Adds the step that runs `cluster.bootstrap` on the first node. Every guest must have been set up by then. */
export function addBootstrapStep({ on }: RecipeBuilder, lab: NodesOnlyLab): void {
  const [first] = lab.guests;
  const { bootstrap } = lab.cluster;
  if (first && bootstrap?.length)
    on(first.name).step('bootstrap', ensureBootstrapped(lab, bootstrap, createGuestProbes(lab, first)));
}
