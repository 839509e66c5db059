import type { Chapter, Node } from '../../src/model/step.ts';
import type { Lab, LabHost } from '../../src/lab/lab.ts';
import { driversFor } from '../../src/drivers/index.ts';
import { service } from '../../src/steps/service.ts';
import { placesOn } from '../../src/steps/step.ts';

/** Stops the cluster software on all guests, and then the guests. In this order, the cluster fences no guest for leaving. */
export function down(lab: Lab): Chapter {
  const toolstack = driversFor(lab).hypervisor;
  const all = [...lab.guests, ...lab.leaving];
  const cluster = driversFor(lab).cluster.stop({ guests: all }, toolstack);
  const guests = all.map((guest) => toolstack.stop(lab, guest, cluster));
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
