import { listErrorBursts } from './error-bursts.ts';
import type { FaultHistory } from '../../history/fault-history.ts';
import { findTypicalError, getClientEpoch } from '../requests.ts';
import type { Violation } from '../../history/violation.ts';

/**
 * Checks whether it is up to the clients to avoid the faulty node, so that their failures say nothing about the
 * service. Without Pacemaker, they pick a node themselves unless there is a virtual IP. Even then, nothing fences a
 * node that is cut off from its peers, and it is right not to serve.
 */
export const canChooseFaultyNode = ({ fences, hasVirtualIp, rule }: FaultHistory): boolean =>
  !fences && (!hasVirtualIp || rule?.reaction === 'one-side-wins' || rule?.sparesCluster === true);

/**
 * Checks that requests stopped failing after the failover. They did not if failures outlasted the fault or the
 * downtime limit, however many requests succeeded in between.
 */
export function checkFailingRequests(history: FaultHistory): readonly Violation[] {
  const { clients, rule, periods } = history;
  if (!clients || !rule || rule.reaction === 'may-move') return [];
  const clearedAt = (periods.find(({ after }) => after === 'end')?.at ?? Infinity) - getClientEpoch(history, clients);
  // The clients read their data only once the cluster has completed the failover.
  const hasFailedOver = periods.some(({ after, hasReadFailed }) => after === 'fault' && hasReadFailed !== undefined);
  return listErrorBursts(clients.operations).flatMap(({ from, to, requests, failed, isOngoing }): Violation[] => {
    const isInFault = from < clearedAt;
    // A single failure just before a failback does not connect that outage with the fault.
    const failedInFault = clients.operations.filter((op) => !op.answered && op.from >= from && op.from < clearedAt);
    const outlastsFault = hasFailedOver && failedInFault.length > 1 && to > clearedAt;
    if (!outlastsFault && to - from <= clients.maxDowntimeMs) return [];
    const burst = { requests, failed, ms: to - from, error: findTypicalError(clients.operations, to) };
    if (isInFault && !isOngoing && canChooseFaultyNode(history)) return [{ type: 'faulty-node-errors', ...burst }];
    const persists = isOngoing && Number.isFinite(clearedAt);
    return [{ type: 'failing-requests', ...burst, phase: isInFault ? 'fault' : 'recovery', persists }];
  });
}
