import * as z from 'zod';
import type { Lab } from '../config/lab.ts';
import { getLabLayout, listLayoutEdits } from '../config/layout.ts';
import { getHostPaths } from '../config/paths.ts';
import { command, decodeText, file } from '../model/change.ts';
import { RefusedError } from '../model/errors.ts';
import type { HostReader } from '../model/host.ts';
import type { Task } from '../model/step.ts';
import { task } from './task.ts';
import { advise, labRestart } from '../model/hint.ts';

/* A snapshot covers the guests but not their host, so it can only be restored while the lab has the same layout. */

const getLayoutPath = (lab: Lab, snapshot: string) => `${getHostPaths(lab).snapshotLayouts}/${snapshot}.json`;

/** Records the lab's layout for a snapshot that is about to be saved. */
export const ensureSnapshotLayoutRecorded = (lab: Lab, snapshot: string): Task =>
  task({ title: "Record the lab's guests and addresses", purpose: 'bookkeeping' }, async ({ host }) => {
    const path = getLayoutPath(lab, snapshot);
    const text = `${JSON.stringify(getLabLayout(lab), null, 1)}\n`;
    if (decodeText(await host.readFile(path)) === text) return [];
    return [command(['mkdir', '-p', getHostPaths(lab).snapshotLayouts]), file(path, 0o600, text)];
  });

/** Removes the record of a deleted snapshot. */
export const ensureSnapshotLayoutRemoved = (lab: Lab, snapshot: string): Task =>
  task({ title: "Remove the snapshot's record", purpose: 'bookkeeping' }, async ({ host }) => {
    const path = getLayoutPath(lab, snapshot);
    return (await host.stat(path)) ? [command(['rm', '-f', path])] : [];
  });

const layoutSchema = z.record(z.string(), z.string());

/** Creates the error for a snapshot of a different lab. `edits` would make lab.yaml match the snapshot. */
export const createSnapshotMismatchError = (snapshot: string, edits: readonly string[]): RefusedError =>
  new RefusedError(
    `cannot restore snapshot ${snapshot}, because the lab has changed since it was saved`,
    advise(
      `to restore it, edit lab.yaml (${edits.join(', ')}), apply it with `,
      labRestart,
      ', then repeat this command',
    ),
  );

/**
 * Checks that a snapshot was saved with the lab's current layout. Snapshots from version 2.0 have no record.
 * @throws RefusedError
 */
export async function assertSnapshotLayoutMatches(host: HostReader, lab: Lab, snapshot: string): Promise<void> {
  const path = getLayoutPath(lab, snapshot);
  const text = decodeText(await host.readFile(path));
  if (text === undefined) return;
  const saved = parseLayout(text);
  if (!saved)
    throw new RefusedError(
      `${path} on ${host.name} is corrupt`,
      'to restore the snapshot without this check, delete the file',
    );
  const edits = listLayoutEdits(getLabLayout(lab), saved);
  if (edits.length > 0) throw createSnapshotMismatchError(snapshot, edits);
}

function parseLayout(text: string) {
  try {
    return layoutSchema.parse(JSON.parse(text));
  } catch {
    return undefined; // The caller reports the file.
  }
}
