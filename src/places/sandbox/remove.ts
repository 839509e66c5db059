import { runChapters } from '../../api/run-chapters.ts';
import { getWorkLockPath } from '../../hosts/work-lock.ts';
import type { LabContext } from '../../labs/context.ts';
import { formatLabLocation } from '../../labs/host-location.ts';
import { notifyIfLabAbsent, notifyIfOwnedByOtherUser } from '../../labs/lab-not-found.ts';
import type { RemovalOptions } from '../../labs/place.ts';
import { findLabRegistryEntry, readLabRegistry, removeLocalLabState } from '../../labs/registry.ts';
import { sh } from '../../model/sh.ts';
import { runOrThrow } from '../../util/run-or-throw.ts';
import { isDirectoryInUse } from './directory.ts';
import { destroySandboxChapter } from './host/stop.ts';

/** Deletes a sandbox and its local records, using an open context. */
export async function removeSandbox(context: LabContext, runOptions: RemovalOptions): Promise<void> {
  const { session, lab, place, creatorFile, hosts } = context;
  const lock = place.lockPath;
  // A `lab up` that was interrupted early leaves only local records and a lock file.
  const isRegistered = findLabRegistryEntry(lab, readLabRegistry(session.env)) !== undefined;
  if (!isRegistered && !isDirectoryInUse(context) && (await notifyIfLabAbsent(context))) return;
  await notifyIfOwnedByOtherUser(context);
  await runChapters(context, [destroySandboxChapter(lab)], { ...runOptions, mayBeAbsent: true });
  if (runOptions.dryRun) return;
  // Remove all these files in one command, because every command recreates the work lock file (work-lock.ts).
  // The directory is kept if it still contains journals for this lab's other hosts.
  const cleanupScript = 'rm -f "$@" && { [ ! -d "${1%/*}" ] || rmdir --ignore-fail-on-non-empty "${1%/*}"; }';
  await runOrThrow(hosts.host(place.machines[0]), sh(cleanupScript, creatorFile.path, lock, getWorkLockPath(lock)));
  await removeLocalLabState({ name: lab.name, where: formatLabLocation(lab) }, session.env);
}
