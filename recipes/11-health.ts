import { getPrimaryGuest, type Lab } from '../src/config/lab.ts';
import { filterLabToNodes } from '../src/config/nodes.ts';
import { readClusterProblems } from '../src/drivers/cluster-health.ts';
import { describeProblems, formatProblemFixes, listErrors } from '../src/drivers/clusters/problems.ts';
import { getDrivers } from '../src/drivers/index.ts';
import { isClusterManaged } from '../src/drivers/manual-cluster.ts';
import { noticeChange, placeholderChange, wait } from '../src/model/change.ts';
import { chapterIds } from '../src/model/ids.ts';
import type { HostReaders, Task } from '../src/model/step.ts';
import { chapter } from '../src/steps/chapter.ts';
import { task } from '../src/steps/task.ts';
import { joinHints } from '../src/model/hint.ts';

/**
 * Not in the cookbook: decides whether `lab up` has succeeded. It repairs nothing. A cluster that the user builds by
 * hand is not judged, and chapter 9 has already waited for a service without Pacemaker.
 */
export const healthChapter = chapter(chapterIds.health, 'Health', ({ on }, lab: Lab) => {
  if (isClusterManaged(lab))
    on(getPrimaryGuest(filterLabToNodes(lab)).name).step('cluster', waitForHealthyCluster(lab));
});

/** Waits for pending problems to go away. Fails on any other error as soon as the cluster has settled. */
function waitForHealthyCluster(lab: Lab): Task {
  const settle = getDrivers(lab).cluster.waitForIdleChange ?? placeholderChange('check the cluster again');
  const findWorkaround = async (readers: HostReaders) =>
    joinHints(formatProblemFixes(listErrors(await readClusterProblems(lab, readers)), lab.guests), '\n');
  const waitPolicy = { timeoutMs: 60_000, maxRetries: 1, mustKeepRunning: true, findWorkaround };
  return task({ title: 'Check that the cluster is healthy', waitPolicy, isResourceFailure: true }, async (readers) => {
    const problems = await readClusterProblems(lab, readers);
    const errors = listErrors(problems);
    if (errors.length === 0)
      return problems.map((warning) =>
        noticeChange(joinHints([warning.message, ...formatProblemFixes([warning], lab.guests)], '; ')),
      );
    const isPending = errors.every(({ severity }) => severity === 'pending');
    return [...(isPending ? [] : [settle]), wait(describeProblems(errors))];
  });
}
