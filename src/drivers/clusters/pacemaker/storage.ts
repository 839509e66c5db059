import { firstGuest, type Guest, type Lab, type Storage } from '../../../lab/lab.ts';
import type { Node, Step } from '../../../model/step.ts';
import { step } from '../../../steps/step.ts';
import { fileSystemMade, journalsFor, storageProof } from '../gfs2.ts';
import { apply, readCib } from './cib.ts';
import { crmMon, startedAgain } from './crm-mon.ts';
import { storageIds, wantedStorage } from './wanted-resources.ts';

/** Makes a GFS2 file system on the shared disk, and lets pacemaker mount it on all guests. */
export function pacemakerStorage(lab: Lab, storage: Storage, after: readonly Node[]): readonly Node[] {
  const first = firstGuest(lab);
  const wanted = wantedStorage(lab, storage);
  const relabel = `tunegfs2 -o locktable=${storage.table} /dev/${storage.disk.device}`;
  const made = fileSystemMade(lab, storage, after, relabel);
  const title = 'Configure the cluster to mount the shared disk';
  const configured = step(
    { id: '10.resources', title, on: first.name, after: [made], foreseen: apply('storage', wanted) },
    async ({ host }) => apply('storage', wanted, await readCib(host)),
  );
  const journals = journalsFor(lab, storage, '10.journals', [configured]);
  const mounted = allMounted('10.mounted', lab.guests, first, [journals]);
  return [made, configured, journals, mounted, storageProof(lab, storage, [mounted])];
}

/** Waits until these guests have mounted the shared disk. lab reads this in the guest `on`. */
export function allMounted(id: string, guests: readonly Guest[], { name: on }: Guest, after: readonly Node[]): Step {
  const settle = { timeoutMs: 180_000, hint: `look at: lab ssh ${on} -- crm_mon -1` };
  const title = 'Wait until all guests have mounted the shared disk';
  return step({ id, title, on, after, settle }, async ({ host }) => {
    const state = await crmMon(host);
    // Nothing runs on a guest in standby, so lab does not wait for it.
    const mounted = [...(state?.runs.get(storageIds.fileSystem) ?? []), ...(state?.standby ?? [])];
    const missing = guests.map(({ name }) => name).filter((name) => !mounted.includes(name));
    if (missing.length === 0) return [];
    return startedAgain(state, Object.values(storageIds), `not mounted on ${missing.join(', ')}`);
  });
}
