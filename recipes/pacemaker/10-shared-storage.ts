import { getPrimaryGuest, type SharedStorage } from '../../src/config/lab.ts';
import type { NodesOnlyLab } from '../../src/config/nodes.ts';
import { ensureGfs2Filesystem, ensureGfs2Journals, verifySharedStorage } from '../../src/drivers/clusters/gfs2.ts';
import {
  waitForSharedDiskMounted,
  ensureStorageResources,
} from '../../src/drivers/clusters/pacemaker/cluster/storage.ts';
import { $ } from '../../src/model/change.ts';
import { chapter } from '../../src/steps/chapter.ts';

/** Creates a GFS2 filesystem on the shared disk and configures Pacemaker to mount it. */
export const sharedStorageChapter = chapter(
  '10',
  'Shared storage',
  ({ on }, lab: NodesOnlyLab, storage: SharedStorage) => {
    const device = `/dev/${storage.disk.device}`;
    const first = getPrimaryGuest(lab).name;

    // "Now you can make a GFS file system on /dev/xvdc"
    const mkfs = $`mkfs.gfs2 -O -p lock_dlm -t ${storage.table} -j ${lab.guests.length} ${device}`;
    const relabel = `tunegfs2 -o locktable=${storage.table} ${device}`;
    on(first).step('file-system', ensureGfs2Filesystem(lab, storage, mkfs, relabel));

    // "and mount it from both nodes"
    const resources = on(first).step('resources', ensureStorageResources(lab, storage));

    // Nodes added after the filesystem was created need journals.
    // Each step depends only on the previous one, so if that is up to date, it can fail before anything changes.
    const journals = on(first).step('journals', ensureGfs2Journals(first, lab, storage, 'wait'), {
      after: [resources],
    });
    on(first).step('mounted', waitForSharedDiskMounted(first, lab), { after: [journals] });

    // Each node writes a file, and the others read it.
    on(first).step('proof', verifySharedStorage(lab, storage));
  },
);
