import type { Chapter, Node } from '../../src/model/step.ts';
import type { Lab, LabHost } from '../../src/lab/lab.ts';
import { driversFor } from '../../src/drivers/index.ts';
import { service } from '../../src/steps/service.ts';
import { placesOn } from '../../src/steps/step.ts';
import { clusterStopped } from './stop-cluster.ts';

/** Stops the cluster software on all guests, and then the guests. In this order, the cluster fences no guest for leaving. */
export function down(lab: Lab): Chapter {
  const { hypervisor } = driversFor(lab);
  const all = [...lab.guests, ...lab.leaving];
  const cluster = clusterStopped(lab, all, []);
  // Run `xm shutdown` or `virsh shutdown` (src/drivers/hypervisors/domains.ts).
  const guests = all.map((guest) =>
    hypervisor.stop({ id: `down.stop-${guest.name}`, on: guest.host, after: cluster }, lab, guest),
  );
  return { id: 'down', title: 'Stop the guests', nodes: [...cluster, ...guests] };
}

/**
 * Frees a host for maintenance. When Pacemaker stops on this host, the cluster of the hosts moves its guests to other hosts. `lab up`
 * brings them back.
 */
export function hostDown(host: LabHost): Chapter {
  const place = placesOn('down', host.name);
  const stop = (unit: string, after: readonly Node[]) =>
    service(place(unit, `Stop ${unit} on ${host.name}`, after), { unit, running: false });
  const moved = { ...stop('pacemaker', []), title: `Move the guests of ${host.name} to other hosts` };
  return { id: 'down', title: `Free ${host.name}`, nodes: [moved, stop('corosync', [moved])] };
}
