import { hasNewGuests, type Lab, type SharedStorage } from '../../../../config/lab.ts';
import type { HostName } from '../../../../model/host.ts';
import type { Task } from '../../../../model/step.ts';
import { placeholderChange } from '../../../../model/change.ts';
import { task } from '../../../../steps/task.ts';
import { planCibUpdate, readCib } from '../cib.ts';
import { type PacemakerState, readPacemakerState, planResourceRetry } from '../crm-mon.ts';
import { storageResourceIds, renderStorageCibConfig } from '../resource-file/desired-resources.ts';
import { RefusedError } from '../../../../model/errors.ts';
import { createResourceDiagnoser } from '../diagnosis/failed-starts.ts';
import { formatProblemFix } from '../../problems.ts';
import { createRevertFix } from './property-fix.ts';
import { advise, labSsh } from '../../../../model/hint.ts';

const retryMountDescription = placeholderChange(
  'if a new guest tried to mount the disk before its journal was added, run: crm_resource --cleanup',
);

/** Adds the Pacemaker resources that mount the shared disk on all nodes. */
export function ensureStorageResources(lab: Lab, storage: SharedStorage): Task {
  const title = 'Configure the cluster to mount the shared disk';
  return task(
    { title, expectedChanges: planCibUpdate('storage', renderStorageCibConfig(lab, storage)) },
    async ({ host }) => {
      const cib = await readCib(host);
      return planCibUpdate('storage', renderStorageCibConfig(lab, storage, cib), cib);
    },
  );
}

/** Waits until these guests have mounted the shared disk. */
export function waitForSharedDiskMounted(on: HostName, lab: Lab, guests = lab.guests): Task {
  const waitPolicy = {
    timeoutMs: 180_000,
    maxRetries: 2,
    mustKeepRunning: true,
    diagnose: createResourceDiagnoser(lab),
  };
  const title = 'Wait for all guests to mount the shared disk';
  const expectedChanges = hasNewGuests(lab) ? [retryMountDescription] : [];
  return task({ title, waitPolicy, expectedChanges }, async ({ host }) => {
    const state = await readPacemakerState(host, { withAllFailCounts: true });
    // A guest in standby runs no resources, so do not wait for it.
    const mounted = [...(state?.runs.get(storageResourceIds.fileSystem) ?? []), ...(state?.standby ?? [])];
    const missing = guests.map(({ name }) => name).filter((name) => !mounted.includes(name));
    if (missing.length === 0) return [];
    if (state) assertMountAllowed(lab, state, missing, on);
    return planResourceRetry(state, Object.values(storageResourceIds), `not mounted on ${missing.join(', ')}`);
  });
}

/** @throws RefusedError if the user's configuration prevents any of these guests from ever mounting the disk */
function assertMountAllowed(lab: Lab, state: PacemakerState, guests: readonly string[], node: string): void {
  const problem = `the shared disk is not mounted on ${guests.join(', ')}`;
  const createError = (reason: string, fix: string) =>
    new RefusedError(`${problem}: ${reason}`, advise('to allow the mount, run: ', labSsh(node, fix)));
  const setting = state.switchedOff.find(
    ({ name, node: affectedNode }) =>
      name !== 'stonith-enabled' && (affectedNode === undefined || guests.includes(affectedNode)),
  );
  if (setting)
    throw new RefusedError(
      `${problem}: ${setting.message}`,
      formatProblemFix(createRevertFix(lab, setting, node), lab.guests),
    );
  for (const id of Object.values(storageResourceIds)) {
    const clone = `${id}-clone`;
    const enable = (resource: string) => `crm_resource --resource ${resource} --meta --delete-parameter target-role`;
    if (state.disabled.includes(id)) throw createError(`${id} is disabled`, `'${enable(clone)}; ${enable(id)}'`);
    const banned = guests.find((guest) =>
      state.bans.some(({ resource, node: banned }) => resource === clone && banned === guest),
    );
    if (banned)
      throw createError(`a constraint bans ${clone} from ${banned}`, `crm_resource --clear --resource ${clone}`);
  }
}
