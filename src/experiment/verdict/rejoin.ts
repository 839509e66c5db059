import type { ClusterSample, FailedAction, FaultHistory } from '../history/fault-history.ts';
import { listFormerHolders, listGuestsHoldingResource } from '../history/samples.ts';
import type { ScenarioRecord } from '../history/record.ts';
import type { Violation } from '../history/violation.ts';

/* Decides when `cluster.rejoin` runs, and which failures it accounts for. */

/** The node on which a resource was the only primary before the fault. */
export interface FormerPrimary {
  readonly resource: string;
  readonly guest: string;
}

const listFormerPrimaries = (history: FaultHistory): readonly FormerPrimary[] =>
  history.expectations
    .filter(({ state, isSingle }) => state === 'is promoted' && isSingle)
    .flatMap(({ id }) => listFormerHolders(history, id).map((guest) => ({ resource: id, guest })));

/** Returns the period that began with `cluster.rejoin`, which runs at most once per fault. */
export const findRejoinPeriod = ({ periods }: FaultHistory) => periods.find(({ after }) => after === 'rejoin');

/**
 * Lists the former primaries that have been replaced and are not running as replicas. The procedure may delete
 * their data, so it never runs beside a live instance, or without a new primary to copy from.
 */
export const listPrimariesToRejoin = (history: FaultHistory, sample: ClusterSample): readonly FormerPrimary[] =>
  listFormerPrimaries(history).filter(({ resource, guest }) => {
    const activity = sample.guests[guest]?.resources[resource];
    return activity?.is === 'inactive' && !activity.isReplica && listGuestsHoldingResource(sample, resource).length > 0;
  });

/** Whether a failure only shows that a former primary could not run before its rejoin procedure. */
export function isResolvedByRejoin(history: FaultHistory, { resource, guest, what, at }: FailedAction): boolean {
  const rejoin = findRejoinPeriod(history);
  if (!rejoin || at === undefined || at >= rejoin.at || !/^(start |monitor not running)/i.test(what)) return false;
  return listFormerPrimaries(history).some((primary) => primary.resource === resource && primary.guest === guest);
}

/** Whether a violation is a former primary's failure to start, in a lab without `cluster.rejoin`. */
export function mayNeedRejoin({ histories = [] }: ScenarioRecord, violation: Violation): boolean {
  if (violation.type !== 'action-failed' || violation.action !== 'start') return false;
  const primaries = histories.filter(({ canRejoin }) => !canRejoin).flatMap(listFormerPrimaries);
  return primaries.some(({ resource, guest }) => resource === violation.resource && guest === violation.node);
}
