import { getPrimaryGuest, type Guest } from '../../../../config/lab.ts';
import type { NodesOnlyLab } from '../../../../config/nodes.ts';
import { HEALTH_CHECK_PATH } from '../../../../config/paths.ts';
import type { CommandResult } from '../../../../model/host.ts';
import type { HostReaders, Task } from '../../../../model/step.ts';
import { waitForCondition } from '../../../../steps/task.ts';
import { healthCheckArgv, parseHealthResult } from '../../service/health.ts';
import type { ServiceNodeHealth } from '../../view.ts';
import { advise, labSsh } from '../../../../model/hint.ts';

/* With Pacemaker, `cluster.health` covers what the cluster cannot see, such as replication that is catching up. */

/** Interprets the health program's result. Pacemaker knows the leader, so the program's output is ignored. */
export const parseNodeHealth = (result: Pick<CommandResult, 'code' | 'stderr'>, guest: string): ServiceNodeHealth =>
  parseHealthResult({ ...result, stdout: '' }, guest, []);

/** Runs the health program on these nodes, and returns the results of those where it does not succeed. */
export async function readFailedHealthChecks({ on }: HostReaders, nodes: readonly Guest[]) {
  const results = await Promise.all(
    nodes.map(async ({ name }) => parseNodeHealth(await on(name).read(healthCheckArgv), name)),
  );
  return results.filter(({ is }) => is !== 'healthy');
}

/** Waits until the health program succeeds on every node. */
export function waitForNodesHealthy(lab: NodesOnlyLab): Task {
  const hint = advise('to repeat the health check, run: ', labSsh(getPrimaryGuest(lab).name, HEALTH_CHECK_PATH));
  return waitForCondition('Wait for your health check to pass', { timeoutMs: 120_000, hint }, async (readers) => {
    const failed = await readFailedHealthChecks(readers, lab.guests);
    return failed.map(({ message }) => message).join('; ') || undefined;
  });
}
