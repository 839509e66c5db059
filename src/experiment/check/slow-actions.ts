import { formatElapsed } from '../../util/text.ts';
import type { TopLevelResource } from '../clusters/inspection.ts';
import { pacemakerOpTimeoutMs } from '../clusters/pacemaker/agent-calls.ts';
import { type TimedClusterEvent, listLoggedActions } from '../history/events.ts';
import type { Violation } from '../history/violation.ts';

/**
 * Finds the actions that would have timed out on the user's real cluster.
 * @param events - sorted by time
 */
export function findSlowActions(
  events: readonly TimedClusterEvent[],
  resources: readonly TopLevelResource[],
): readonly Violation[] {
  const primitives = resources.flatMap((resource) => resource.primitives);
  return listLoggedActions(events).flatMap(({ action, resource, from, to = from }) => {
    if (!primitives.find(({ id }) => id === resource)?.defaultTimeoutActions?.includes(action)) return [];
    if (to - from <= pacemakerOpTimeoutMs) return [];
    const what = `the ${resource} ${action} operation`;
    const defaultTimeout = formatElapsed(pacemakerOpTimeoutMs);
    const limit = `this lab's operation timeout is 180 s, but Pacemaker's default is ${defaultTimeout}`;
    return {
      type: 'risk',
      topic: what,
      detail: `${what} took ${formatElapsed(to - from)}; ${limit}`,
      hint: `set an explicit timeout on ${what}`,
    };
  });
}
