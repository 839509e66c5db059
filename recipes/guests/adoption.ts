import { getDrivers } from '../../src/drivers/index.ts';
import { type Guest, getGuestDiskHost, type Lab } from '../../src/config/lab.ts';
import { filterLabToNodes } from '../../src/config/nodes.ts';
import { getHostPaths } from '../../src/config/paths.ts';
import type { Task } from '../../src/model/step.ts';
import { ensureAdoptedFilesBackedUp } from '../../src/steps/adopted-files.ts';
import { chapter } from '../../src/steps/chapter.ts';
import { isUnmanagedFile } from '../../src/steps/ownership.ts';
import { createGuestFileLister } from '../5-guest-configuration.ts';
import { getGuestDisk } from './files.ts';

/**
 * Stops the guests passed to `--adopt` and backs up their files before anything is modified. SSH login is not
 * available yet, so the guests are stopped through the hypervisor and the files are read from their disks.
 */
export const adoptionChapter = chapter('adopt', 'Guest adoption', ({ on, forEach }, lab: Lab) => {
  const { adopt = [] } = lab;
  const domains = lab.guests.filter(({ name }) => adopt.includes(name));
  const disks = lab.guests.filter(({ disk }) => adopt.includes(disk));

  // Stop all guests in parallel, because their cluster might fence a guest that leaves early.
  forEach(domains, (guest) => {
    const stop = getDrivers(lab).hypervisor.stop(lab, guest, { toAdopt: true });
    on(guest.host).step('stop', { ...stop, title: `Stop ${guest.name} before adopting it`, invalidatesPlan: true });
  });
  forEach(disks, (guest) => on(getGuestDiskHost(lab, guest)).step('files', ensureGuestFilesBackedUp(lab, guest)));
});

function ensureGuestFilesBackedUp(lab: Lab, guest: Guest): Task {
  const { hypervisor, cluster } = getDrivers(lab);
  const { name } = guest;
  const title = `Back up the files that will change on ${name}`;
  return ensureAdoptedFilesBackedUp(title, {
    guest: name,
    disk: getGuestDisk(lab, guest),
    files: createGuestFileLister(lab)(guest),
    edits: guest.cluster ? (cluster.deferredEdits?.(filterLabToNodes(lab)) ?? []) : [],
    staging: getHostPaths(lab).staging(guest),
    isUnmanaged: ({ host }) => isUnmanagedFile(host, guest.disk, lab.name),
    isOff: (readers) => hypervisor.isOff(readers, lab, guest),
  });
}
