import { type Guest, type Lab, libvirtUri } from '../../src/config/lab.ts';
import { nodesOnly } from '../../src/config/nodes.ts';
import { driversFor } from '../../src/drivers/index.ts';
import { Foreign } from '../../src/model/errors.ts';
import type { Step } from '../../src/model/step.ts';

/**
 * Refuses to start a cluster node from its saved memory.
 * The other nodes have fenced it in the meantime, so it would come back with old locks (seen: its GFS2 hangs).
 */
export function refusingSavedMemory(lab: Lab, guest: Guest, step: Step): Step {
  const { hypervisor, cluster } = driversFor(lab);
  if (!guest.cluster || cluster.start === undefined) return step;
  return {
    ...step,
    async missing(readers) {
      if ((await hypervisor.stateOf(readers.host, guest)) !== 'saved') return step.missing(readers);
      throw new Foreign(
        `${guest.name} is saved, and must not come back into its cluster with its old memory`,
        'start it without this memory, as if its power was cut: ' +
          `virsh -c ${libvirtUri} start --force-boot ${guest.name}`,
      );
    },
  };
}

/** If the guest does not boot, the error message also suggests `lab up --without`. */
export function hintingAtWithout(lab: Lab, { name }: Guest, step: Step): Step {
  const { settle } = step;
  const others = nodesOnly(lab).guests.filter((other) => other.name !== name);
  // `--without` needs other nodes, and a cluster that can start without one.
  if (!settle || others.length === 0 || !driversFor(lab).cluster.startWithout) return step;
  const way =
    `to start the cluster without ${name} meanwhile: lab up --without ${name}. ` +
    `It cuts the power of ${name}, and ends corosync’s wait for all nodes (wait_for_all)`;
  return { ...step, settle: { ...settle, hint: `${settle.hint}; ${way}` } };
}
