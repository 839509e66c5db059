import type { ClusterSample, FaultHistory } from '../../history/fault-history.ts';
import type { ClientOperation } from '../../history/requests.ts';
import type { TimeSpan } from '../../../util/time-span.ts';
import { getFaultPeriod } from '../../history/samples.ts';
import type { Violation } from '../../history/violation.ts';
import { joinWithAnd } from '../../../util/text.ts';

/** How long a sample can lag behind the guests, because the observer waits for a burst of log lines to end. */
const sampleLagMs = 1200;

/** A single response could be due to the error in the clocks. */
const minResponses = 2;

/** Checks whether a sample leaves open that some guest served a request of this kind. */
function couldServe(sample: ClusterSample, ids: readonly string[], f: ClientOperation['f']): boolean {
  return Object.values(sample.guests).some(({ power, resources }) => {
    if (power === 'off' || power === 'paused') return false;
    return ids.some((id) => resources[id]?.is !== 'inactive' || (resources[id].isReplica === true && f === 'read'));
  });
}

/** Returns the first time during the fault in which no guest could serve, in epoch milliseconds. */
function findBlackout(history: FaultHistory, ids: readonly string[], f: ClientOperation['f']): TimeSpan | undefined {
  const samples = getFaultPeriod(history)?.samples ?? [];
  const first = samples.findIndex((sample) => !couldServe(sample, ids, f));
  const next = samples.findIndex((sample, n) => n > first && couldServe(sample, ids, f));
  const [start, end] = [samples[first], samples.at(next < 0 ? -1 : next - 1)];
  return start && end && { from: start.at, to: end.at - sampleLagMs };
}

/**
 * Checks that the clients got no responses while no node could have served them. `lab` does not know which service
 * they use, so all must be down. Without Pacemaker, it knows only the leader, and a follower may serve clients too.
 */
export function checkImpossibleResponses(history: FaultHistory): readonly Violation[] {
  const { clients, fences, expectations, serverIds } = history;
  if (!clients || !fences || !serverIds) return [];
  const ids = expectations.flatMap(({ id, isSingle }) => (isSingle || serverIds.includes(id) ? id : []));
  if (ids.length === 0) return [];
  const blackouts = { add: findBlackout(history, ids, 'add'), read: findBlackout(history, ids, 'read') };
  const count = clients.operations.filter(({ f, answered, from, to }) => {
    const blackout = blackouts[f];
    return answered && blackout && clients.began + from >= blackout.from && clients.began + to <= blackout.to;
  }).length;
  if (count < minResponses) return [];
  const problem = `the clients got ${count} responses while no node ran ${joinWithAnd(ids)}`;
  const hint =
    'check that they connect to this lab and not through a proxy, and that they exit with 1 if a request fails';
  return [{ type: 'inconclusive', detail: `${problem}, so they do not measure this lab`, hint }];
}
