import type { Lab } from '../config/lab.ts';
import { getHostPaths } from '../config/paths.ts';
import { decodeText } from '../model/change.ts';
import { NotReadyError } from '../model/errors.ts';
import type { HostReader } from '../model/host.ts';
import { advise, labUp } from '../model/hint.ts';

/**
 * Returns the path of the file that holds the snapshot name from before `lab snapshot save` pauses the guests until
 * they run again. While it exists, guests that are paused or saved to a file are lab's own unfinished work.
 */
export const getSaveMarkerPath = (lab: Lab): string => `${getHostPaths(lab).snapshots}/.saving`;

/** Reads the name of the snapshot whose save has not resumed the guests, if any. */
export const readUnfinishedSave = async (host: HostReader, lab: Lab): Promise<string | undefined> =>
  decodeText(await host.readFile(getSaveMarkerPath(lab)));

/** Describes an unfinished save for error messages, `lab status` and `lab doctor`. */
export const describeUnfinishedSave = (name: string): string =>
  `the guests were suspended to save snapshot "${name}" and have not been resumed`;

/** @throws NotReadyError if a save has not resumed the guests */
export async function assertNoUnfinishedSave(host: HostReader, lab: Lab): Promise<void> {
  const name = await readUnfinishedSave(host, lab);
  if (name !== undefined)
    throw new NotReadyError('snapshot.resume', describeUnfinishedSave(name), advise('to resume them, run: ', labUp));
}
