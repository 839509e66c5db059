import type { Lab } from '../../src/config/lab.ts';
import { getDrivers } from '../../src/drivers/index.ts';
import { filterLabToNodes } from '../../src/config/nodes.ts';
import { readIfReachable } from '../../src/model/errors.ts';
import type { Task } from '../../src/model/step.ts';
import { pollIgnoringFailures } from '../../src/util/poll.ts';
import { task } from '../../src/steps/task.ts';

const listExistingNodes = (lab: Lab) => filterLabToNodes(lab).guests.filter(({ name }) => lab.existing.includes(name));

/** Whether the lab has a cluster that could be about to fence a guest. */
export const canHavePendingFencing = (lab: Lab): boolean =>
  getDrivers(lab).cluster.isIdle !== undefined && listExistingNodes(lab).length > 1;

/**
 * Waits for the cluster to fence any nodes it has lost. Otherwise such a node could become reachable again, only to
 * be powered off in the middle of a step.
 *
 * If fencing is broken, the run continues after two minutes, since a later step may repair it.
 */
export function waitForPendingFencing(lab: Lab): Task {
  const { view, isIdle } = getDrivers(lab).cluster;
  const title = 'Wait for pending fencing to complete';
  return task({ title, once: true, invalidatesPlan: true }, async ({ on }) => {
    const views = listExistingNodes(lab).map(async (guest) => ({
      guest,
      view: await readIfReachable(() => view(on(guest.name))),
    }));
    // Find a member that considers another node unclean.
    const member = (await Promise.all(views)).find(({ guest, view }) =>
      view?.unclean?.some((name) => name !== guest.name),
    );
    if (!member) return [];
    const node = on(member.guest.name);
    // The member itself may also be due for fencing. If it is the last node, the cluster never becomes idle.
    const isDone = async () => {
      const currentView = await view(node);
      const unclean = currentView?.unclean ?? [];
      if (!currentView || unclean.length > 0) return unclean.every((name) => name === node.name);
      return (await isIdle?.(node)) === true;
    };
    const act = async (_host: unknown, _reportProgress: unknown, signal?: AbortSignal) => {
      await pollIgnoringFailures(async () => (await readIfReachable(isDone)) ?? true, 120_000, signal);
      signal?.throwIfAborted();
    };
    return [{ is: 'act', message: `wait for ${node.name} to fence ${(member.view?.unclean ?? []).join(', ')}`, act }];
  });
}
