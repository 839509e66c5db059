import { driversFor } from '../../src/drivers/index.ts';
import type { Guest, Lab } from '../../src/lab/lab.ts';
import type { Node, Step } from '../../src/model/step.ts';
import { lastOf } from '../../src/steps/recipe.ts';
import type { NamedHow } from '../../src/steps/step.ts';

/** A guest of lab.yaml, or a former guest. */
type AnyGuest = Pick<Guest, 'name' | 'host' | 'cluster'>;

/**
 * Stops the cluster software on those of these guests that run. Otherwise the others would fence a guest that leaves.
 */
export function clusterStopped(lab: Lab, guests: readonly AnyGuest[], after: readonly Node[]): readonly Step[] {
  const { hypervisor, cluster } = driversFor(lab);
  const nodes = guests.filter((guest) => guest.cluster);

  function onEachNode(stop: NamedHow | undefined, earlier: readonly Node[]): readonly Step[] {
    if (!stop) return [];
    return nodes.map((guest) => {
      const step = stop.how({ id: `down.${stop.name}-${guest.name}`, on: guest.name, after: earlier });
      return {
        ...step,
        check: async (readers) => ((await hypervisor.isRunning(readers, guest)) ? step.check(readers) : []),
      };
    });
  }

  // Stop rgmanager or Pacemaker. Pacemaker also unmounts the shared disk.
  //   $ service NAME stop    src/drivers/clusters/cman/init-service.ts
  //   $ systemctl stop UNIT  src/steps/service.ts
  const managers = onEachNode(cluster.stop.manager, after);

  //   $ service gfs2 stop  src/drivers/clusters/cman/storage.ts
  const unmounted = onEachNode(cluster.stop.sharedDisk, lastOf(after, managers));

  // Stop qdiskd. sbd stops together with corosync.
  const daemons = onEachNode(cluster.stop.quorumDaemon, lastOf(after, managers, unmounted));

  // Stop cman or corosync.
  const left = onEachNode(cluster.stop.membership, lastOf(after, managers, unmounted, daemons));

  return [...managers, ...unmounted, ...daemons, ...left];
}
