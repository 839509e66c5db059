import type { Guest, Lab } from '../../src/config/lab.ts';
import { getHostPaths } from '../../src/config/paths.ts';
import { getDrivers } from '../../src/drivers/index.ts';
import { NotReadyError } from '../../src/model/errors.ts';
import type { HostReaders, Task } from '../../src/model/step.ts';
import { ensureFilesOnGuestDisk, type OfflineGuestDisk, createImageGuestDisk } from '../../src/steps/guest-disk.ts';
import type { GuestFileSpec } from '../../src/steps/guest-files.ts';
import { isUnmanagedFile } from '../../src/steps/ownership.ts';
import { stepIds } from '../../src/model/ids.ts';
import { assertNoFileConflicts } from './mounts.ts';

/** Returns a handle to a stopped guest's files, backed by a VM's disk image or a container's directory. */
export const getGuestDisk = (lab: Lab, guest: Guest): OfflineGuestDisk =>
  getDrivers(lab).hypervisor.getGuestDisk?.(guest) ?? createImageGuestDisk(guest.name, guest.disk, guest.image.path);

/**
 * Writes files to a guest's disk if the guest is stopped.
 * @throws InvalidInputError if `setup` or `mounts` conflicts with one of the files
 */
export function ensureGuestFilesWritten(lab: Lab, guest: Guest, files: readonly GuestFileSpec[]): Task {
  const disk = getGuestDisk(lab, guest);
  const title = `Write ${guest.name}'s config files to ${disk.path}`;
  assertNoFileConflicts(lab, guest, files);
  async function isOff(readers: HostReaders) {
    const [off, isUnmanaged] = await Promise.all([
      getDrivers(lab).hypervisor.isOff(readers, lab, guest),
      isUnmanagedFile(readers.host, guest.disk, lab.name),
    ]);
    // Files on an unmanaged disk must not be mistaken for manual edits. The `adopt` chapter prompts for them.
    if (isUnmanaged) throw new NotReadyError(stepIds.clone(guest.name), `${guest.disk} does not belong to this lab`);
    return off;
  }
  return ensureFilesOnGuestDisk(title, {
    guest: guest.name,
    disk,
    files,
    isOff,
    isAdopted: lab.adopt?.includes(guest.disk) === true || lab.adopt?.includes(guest.name),
    staging: getHostPaths(lab).staging(guest),
  });
}
