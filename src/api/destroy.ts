import { rm } from 'node:fs/promises';
import { destroyChapter } from '../../recipes/runs/destroy.ts';
import { getHostPaths } from '../config/paths.ts';
import { migrateStoredLabFile } from '../config/renamed-settings.ts';
import { type LabContext, withLabContext } from '../context/context.ts';
import { notifyIfNeverProvisioned } from '../context/lab-not-found.ts';
import { listSharedConnectionNames } from '../context/places/user-hosts.ts';
import { runChapters, type CommonRunOptions } from '../context/run.ts';
import { emitNotice, appendLabSelectionFlags, type Session } from '../context/session.ts';
import { closeSshConnectionIfUnused } from '../hosts/ssh.ts';
import { type SelectedLab, getStoredLabConfig, findLabFileForName, findRegistryEntryByName } from '../labs/find-lab.ts';
import { loadLabConfig } from '../labs/lab-file.ts';
import { listApprovalAndSshPaths, removeLocalLabState, readLabRegistry } from '../labs/registry.ts';
import { formatLabLocation } from '../labs/host-location.ts';
import { decodeText } from '../model/change.ts';
import { InvalidInputError, LabError } from '../model/errors.ts';
import { getParentDirectory } from '../steps/ownership.ts';
import { removeSandbox } from './sandbox.ts';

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
  await withLabContext(session, work, { destroys: true, changes: !options.dryRun, ignoresEdits: true });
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

/**
 * Loads a lab from the copy of lab.yaml in its registry entry, falling back to the copy on its host. A sandbox's
 * copy is never used, because root in the sandbox could have altered it to make lab delete local files.
 * @throws InvalidInputError if the name is invalid
 */
export async function loadLabByName(name: string, session: Session): Promise<SelectedLab> {
  const entry = findRegistryEntryByName(name, session, readLabRegistry(session.env));
  if (entry) return getStoredLabConfig(entry);
  const { host } = session;
  // With this fallback, `lab destroy` only finds files at their default paths. `molly` is a placeholder.
  const fallback = { file: '--name', source: JSON.stringify({ name, guests: { molly: {} } }), host };
  const readCopy = async ({ lab, hosts, sandbox }: LabContext) => {
    if (sandbox) return fallback;
    const source = decodeText(await hosts.host(lab.firstHost.name).readFile(getHostPaths(lab).lab));
    if (!source) return fallback;
    try {
      const copy = { file: 'lab.yaml on the host', source: migrateStoredLabFile(source), host, name };
      loadLabConfig({ ...session, chosen: copy });
      return copy;
    } catch (error) {
      // A host cluster created by version 1.0.0 would restart the guests as they were being removed.
      const hasHostCluster = /hostCluster\W+pacemaker/.test(source);
      if (error instanceof InvalidInputError && !hasHostCluster) return fallback; // The copy is corrupt.
      throw error;
    }
  };
  return withLabContext({ ...session, chosen: fallback }, readCopy, { destroys: true, changes: true });
}
