import type { NodesOnlyLab } from '../../src/config/nodes.ts';
import { isClusterManaged } from '../../src/drivers/manual-cluster.ts';
import { createResourceFileContext } from '../../src/drivers/clusters/pacemaker/resource-file/context.ts';
import { getDrivers } from '../../src/drivers/index.ts';
import { type Chapter, type Step, listChapterSteps } from '../../src/model/step.ts';
import { sharedStorageChapter } from './10-shared-storage.ts';
import { clusterChapter } from './9-cluster.ts';
import { userClusterChapter } from './9-user-cluster.ts';
import { userResourcesChapter } from './user-resources.ts';

/* The modern stack: xl or libvirt, fence_virtd or another fence device, and corosync with Pacemaker. */

export { bootChapter } from './6-boot.ts';
export { fenceDaemonChapter } from './7-fence-daemon.ts';
export { fenceTestChapter } from './8-fence-test.ts';
export { addMembershipStopSteps, addResourceStopSteps } from './stop-cluster.ts';

/**
 * Builds the chapters that set up the cluster. Each depends on the previous ones.
 * @throws InvalidInputError if the `cluster.resources` file is invalid
 */
export function buildClusterChapters(after: readonly Step[], lab: NodesOnlyLab): readonly Chapter[] {
  if (!isClusterManaged(lab)) return [userClusterChapter(after, lab)];
  const file = createResourceFileContext(lab, getDrivers(lab).fencing.agents(lab));
  const chapters = [clusterChapter(after, lab, file)];
  if (lab.storage) chapters.push(sharedStorageChapter(listChapterSteps(chapters), lab, lab.storage));
  return [...chapters, userResourcesChapter(listChapterSteps(chapters), lab, file)];
}
