import { withExistingLabContext } from '../labs/existing-lab.ts';
import type { CommonRunOptions } from './run-chapters.ts';
import type { Session } from '../labs/session.ts';
import { loadLabByName } from '../labs/stored-lab.ts';
import { closeSshConnectionIfUnused } from '../hosts/ssh.ts';
import { findLabFileForName, findRegistryEntryByName } from '../labs/find-lab.ts';
import { readLabRegistry } from '../labs/registry.ts';
import { listSharedConnectionNames } from '../labs/host-location.ts';
import type { LabContext } from '../labs/context.ts';
import { labCommand } from '../model/hint.ts';

/**
 * Deletes everything that was created for the lab.
 * @throws LabError if an unreachable host could not be cleaned up, or any error from `runChapters`
 */
export async function destroyLab(baseSession: Session, options: CommonRunOptions = {}): Promise<void> {
  const session = await selectLabToDestroy(baseSession);
  const work = async (context: LabContext) => {
    const { lab, place, hosts } = context;
    const destructionHeading = `lab destroy will remove the following from ${lab.name}`;
    await place.remove(context, { ...options, command: labCommand('destroy'), destructionHeading });
    if (options.dryRun) return;
    await hosts.close();
    await Promise.all(listSharedConnectionNames(lab).map(closeSshConnectionIfUnused));
  };
  await withExistingLabContext(session, work, { destroys: true, changes: !options.dryRun });
}

/** A lab that is selected by its name alone can be destroyed regardless of who created it. */
async function selectLabToDestroy(session: Session): Promise<Session> {
  const { name, chosen, env } = session;
  if (name === undefined || chosen) return session;
  const entry = findRegistryEntryByName(name, session, readLabRegistry(env));
  if (findLabFileForName(session, entry) !== undefined) return session;
  return { ...session, chosen: await loadLabByName(name, session), adopt: [name] };
}
