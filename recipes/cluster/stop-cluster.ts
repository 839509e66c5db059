import { driversFor } from '../../src/drivers/index.ts';
import type { Guest, Lab } from '../../src/config/lab.ts';
import { ifReachable } from '../../src/model/errors.ts';
import type { Node, Step } from '../../src/model/step.ts';
import { lastOf } from '../../src/steps/recipe.ts';
import type { NamedHow } from '../../src/steps/step.ts';

/** A guest of lab.yaml, or a former guest. */
type AnyGuest = Pick<Guest, 'name' | 'host' | 'cluster'>;

/** Makes a step skip a guest that is off, or that does not answer. The hypervisor stops such a guest. */
export function whileItAnswers(lab: Lab, guest: AnyGuest, step: Step): Step {
  const { isRunning } = driversFor(lab).hypervisor;
  const missing: Step['missing'] = async (readers) => ((await isRunning(readers, guest)) ? step.missing(readers) : []);
  return { ...step, missing: async (readers) => (await ifReachable(() => missing(readers))) ?? [] };
}

/**
 * Stops the cluster software on those of these guests that answer. So nobody fences a guest that leaves.
 * @param beside steps that run while the resources stop, and that still need the members of the cluster
 */
export function clusterStopped(
  lab: Lab,
  guests: readonly AnyGuest[],
  after: readonly Node[],
  beside: readonly Node[] = [],
): readonly Step[] {
  const { cluster } = driversFor(lab);
  const nodes = guests.filter((guest) => guest.cluster);

  function onEachNode(stop: NamedHow | undefined, earlier: readonly Node[]): readonly Step[] {
    if (!stop) return [];
    return nodes.map((guest) =>
      whileItAnswers(lab, guest, stop.how({ id: `down.${stop.name}-${guest.name}`, on: guest.name, after: earlier })),
    );
  }

  // Stop rgmanager or Pacemaker. Pacemaker also unmounts the shared disk.
  const managers = onEachNode(cluster.stop.manager, after);

  // With cman, each node unmounts the shared disk itself.
  const unmounted = onEachNode(cluster.stop.sharedDisk, lastOf(after, managers));

  // Stop qdiskd. sbd stops together with corosync.
  const daemons = onEachNode(cluster.stop.quorumDaemon, lastOf(after, managers, unmounted));

  // Stop cman or corosync.
  const left = onEachNode(cluster.stop.membership, [...lastOf(after, managers, unmounted, daemons), ...beside]);

  return [...managers, ...unmounted, ...daemons, ...left];
}
