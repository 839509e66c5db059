import { rm } from 'node:fs/promises';
import { destroyChapter } from '../../recipes/runs/destroy.ts';
import type { LabContext } from '../labs/open.ts';
import { withExistingLabContext } from '../labs/existing-lab.ts';
import { notifyIfNeverProvisioned } from '../labs/lab-not-found.ts';
import { listSharedConnectionNames } from '../places/user-hosts/provider.ts';
import { runChapters, type CommonRunOptions } from './run-chapters.ts';
import { emitNotice, appendLabSelectionFlags, type Session } from '../labs/session.ts';
import { loadLabByName } from '../labs/stored-lab.ts';
import { closeSshConnectionIfUnused } from '../hosts/ssh.ts';
import { findLabFileForName, findRegistryEntryByName } from '../labs/find-lab.ts';
import { listApprovalAndSshPaths, removeLocalLabState, readLabRegistry } from '../labs/registry.ts';
import { formatLabLocation } from '../labs/host-location.ts';
import { LabError } from '../model/errors.ts';
import { getParentDirectory } from '../steps/ownership.ts';
import { removeSandbox } from '../places/sandbox/commands.ts';

/**
 * Deletes everything that was created for the lab.
 * @throws LabError if an unreachable host could not be cleaned up, or any error from `runChapters`
 */
export async function destroyLab(baseSession: Session, options: CommonRunOptions = {}): Promise<void> {
  const session = await selectLabToDestroy(baseSession);
  const work = async (context: LabContext) => {
    const { lab, sandbox, unreachableHosts, hosts } = context;
    const runOptions = {
      ...options,
      command: 'lab destroy',
      destructionHeading: `lab destroy will remove the following from ${lab.name}`,
    };
    if (sandbox) await removeSandbox(context, sandbox, runOptions);
    else {
      await notifyIfNeverProvisioned(context);
      await runChapters(context, [destroyChapter(lab, unreachableHosts)], { ...runOptions, deletesLab: true });
      for (const { message } of unreachableHosts.values()) emitNotice(baseSession, message);
      if (unreachableHosts.size > 0) throw createPartialDestroyError(context);
    }
    if (options.dryRun) return;
    await hosts.close();
    await Promise.all(listSharedConnectionNames(lab).map(closeSshConnectionIfUnused));
    if (context.isSimulated)
      for (const path of listApprovalAndSshPaths(context.journal.path))
        await rm(path, { force: true, recursive: true });
    else if (!sandbox) await removeLocalLabState({ name: lab.name, where: formatLabLocation(lab) }, session.env);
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

function createPartialDestroyError({ session, lab, unreachableHosts }: LabContext): LabError {
  const hosts = [...unreachableHosts.keys()].join(' and ');
  const guests = lab.guests.filter(({ host }) => unreachableHosts.has(host)).map(({ name }) => name);
  const disks = lab.image.shared ? [`the lab's disks in ${getParentDirectory(lab.image.path)}`] : [];
  const remaining = [...guests, `anything else that belongs to ${lab.name} on ${hosts}`, ...disks];
  return new LabError(
    `could not remove ${remaining.join(', ')}`,
    `once you can reach ${hosts} again, run: ${appendLabSelectionFlags('lab destroy', session)}`,
  );
}
