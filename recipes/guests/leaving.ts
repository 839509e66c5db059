import { command } from '../../src/model/change.ts';
import type { HostName } from '../../src/model/host.ts';
import type { Chapter, Node, Step } from '../../src/model/step.ts';
import { type Former, hostOfDisks, type Lab, onHost } from '../../src/config/lab.ts';
import { hostPaths } from '../../src/config/paths.ts';
import { driversFor } from '../../src/drivers/index.ts';
import { directoryOf, withoutMarked } from '../../src/steps/marks.ts';
import { withoutOwnFile } from '../../src/steps/own-file.ts';
import { placesOn, step } from '../../src/steps/step.ts';
import { clusterStopped } from '../cluster/stop-cluster.ts';

/**
 * Removes guests that are no longer in lab.yaml. Stops their cluster software first, so that the cluster does not fence
 * them for leaving. Removes the domain file last, because it tells the next run that the guest still exists.
 */
export function leaving(lab: Lab, after: readonly Node[]): Chapter {
  const toolstack = driversFor(lab).hypervisor;
  const stopped = clusterStopped(lab, lab.leaving, after);
  const nodes = lab.leaving.flatMap((guest) => {
    const slot = { id: `leaving.domain-${guest.name}`, on: guest.host, after: [...after, ...stopped] };
    const domain = toolstack.forget(slot, onHost(lab, guest.host), guest);
    // The first host has all keys, and the host of the disks may have copies.
    const hosts = [...new Set([lab.firstHost.name, hostOfDisks(lab, guest)])];
    const files = hosts.map((on) => filesGone(lab, guest, on, [domain]));
    const place = placesOn('leaving', guest.host);
    const domainFile = step(
      place(`domain-file-${guest.name}`, `Remove the domain file of ${guest.name}`, files),
      ({ host }) => withoutOwnFile(host, lab.name, guest.domainFile),
    );
    return [domain, ...files, domainFile];
  });
  return { id: 'leaving', title: 'Guests that are no longer in lab.yaml', nodes: [...stopped, ...nodes] };
}

function filesGone(lab: Lab, { name, disk, cluster }: Former, on: HostName, after: readonly Node[]): Step {
  const key = hostPaths(lab).hostKey({ name });
  const journal = lab.storage && cluster ? ' (its journal in the GFS2 stays)' : '';
  const id = `files-${name}${on === lab.firstHost.name ? '' : `@${on}`}`;
  const placed = placesOn('leaving', on)(id, `Remove the disk and keys of ${name}${journal}`, after);
  return step(placed, async ({ host }) => {
    const directory = directoryOf(disk);
    // The disks that only this guest had. Their names end in @ and the guest's name.
    const ownDisks = ((await host.list(directory)) ?? []).filter((file) => file.endsWith(`@${name}.dsk`));
    const [diskChanges, ...keyStats] = await Promise.all([
      withoutMarked(host, lab.name, [disk, ...ownDisks.map((file) => `${directory}/${file}`)]),
      host.stat(key),
      host.stat(`${key}.pub`),
    ]);
    return [...diskChanges, ...(keyStats.some(Boolean) ? [command(['rm', '-f', key, `${key}.pub`])] : [])];
  });
}
