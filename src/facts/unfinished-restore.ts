import type { Lab } from '../config/lab.ts';
import { getHostPaths } from '../config/paths.ts';
import { decodeText } from '../model/change.ts';
import { RefusedError } from '../model/errors.ts';
import type { HostReader } from '../model/host.ts';
import { advise, labCommand } from '../model/hint.ts';

/**
 * Returns the path of the file that holds the snapshot name while `lab snapshot restore` overwrites the disks.
 * While it exists, the disks are inconsistent, and only another restore can repair them.
 */
export const getRestoreMarkerPath = (lab: Lab): string => `${getHostPaths(lab).snapshots}/.restoring`;

/** Reads the name of the snapshot whose restore was interrupted, if any. */
export const readUnfinishedRestore = async (host: HostReader, lab: Lab): Promise<string | undefined> =>
  decodeText(await host.readFile(getRestoreMarkerPath(lab)));

/** @throws RefusedError if a restore was interrupted */
export async function assertNoUnfinishedRestore(host: HostReader, lab: Lab): Promise<void> {
  const name = await readUnfinishedRestore(host, lab);
  if (name === undefined) return;
  throw new RefusedError(
    `the disks were only partially restored from snapshot ${name}`,
    advise('to complete the restore, run: ', labCommand('snapshot', 'restore', name)),
  );
}
