import type { Outage } from './outages.ts';
import type { RequestStream } from '../history/requests.ts';
import type { FaultHistory, FailoverRule } from '../history/fault-history.ts';
import { type LoggedClusterEvent, type LoggedAction, listLoggedActions } from '../history/events.ts';
import { getClearedAt, getFaultPeriod, listGuestsHoldingResource } from '../history/samples.ts';

/** The consecutive parts of an outage, in milliseconds. They add up to its length. */
export interface OutagePhases {
  /** Until the cluster noticed the fault. */
  readonly detectMs?: number;
  /** From then until the affected node had stopped and demoted its resources, or had failed to. */
  readonly stopMs?: number;
  /** From then until the cluster confirmed that the affected node was fenced. */
  readonly fenceMs?: number;
  /** From then until the service was steady. This includes starting and promoting resources. */
  readonly startMs?: number;
}

/** An outage, with the fault that caused it and what the cluster logged from then until it ended. */
export interface ExplainedOutage extends Outage {
  readonly stream: RequestStream;
  readonly history: FaultHistory;
  readonly events: readonly LoggedClusterEvent[];
}

/** An outage's phases, and what happened in each. */
export interface OutageExplanation {
  readonly phases: OutagePhases;
  readonly detection?: LoggedClusterEvent;
  readonly stops: readonly LoggedAction[];
  readonly fencing?: LoggedClusterEvent;
  readonly starts: readonly LoggedAction[];
}

/** Checks whether an outage went on until the fault was cleared. Its length then says how long `lab` waited. */
export const outlastsFault = ({ from, to, history }: ExplainedOutage): boolean =>
  from < getClearedAt(history) && to > getClearedAt(history);

/** Returns the nodes that the service had to leave: the fault's victims or, in a failback, their successors. */
function listAffectedNodes({ from, history }: ExplainedOutage, rule: FailoverRule): readonly string[] {
  const failedOver = getFaultPeriod(history)?.samples.at(-1);
  if (from < getClearedAt(history) || !failedOver) return rule.victims;
  return rule.affectedResources.flatMap((id) => listGuestsHoldingResource(failedOver, id));
}

/**
 * Divides an outage of a Pacemaker service into phases. A phase that was over before the outage began is omitted:
 * an isolated node serves its clients until it is fenced.
 * @returns undefined if the events do not explain the outage, for example because it ended before the cluster acted
 */
export function explainOutage(outage: ExplainedOutage): OutageExplanation | undefined {
  const { from, to, history, events } = outage;
  const { rule, fences } = history;
  if (!fences || !rule || events.length === 0 || outage.neverRecovered || outlastsFault(outage)) return undefined;
  const isFailback = from >= getClearedAt(history);
  const nodes = listAffectedNodes(outage, rule);
  const own = events.filter(({ at, guest }) => nodes.includes(guest) && (!isFailback || at >= getClearedAt(history)));
  const detectedBy = isFailback ? 'immediate' : rule.detectedBy;
  const detection = own.find(
    ({ state }) => state === { immediate: '', monitor: 'failed', 'node-loss': 'lost' }[detectedBy],
  );
  if (!(isFailback || (detectedBy === 'immediate' ? rule.recoversWithoutFencing : detection))) return undefined;

  const fencing = own.find(({ state }) => state === 'fenced');
  const actions = listLoggedActions(events).filter((action) => (action.to ?? to) > from);
  // The cluster does not wait for a lost node to stop anything.
  const stops = actions.filter(
    ({ guest, action }) => detectedBy !== 'node-loss' && nodes.includes(guest) && /^(stop|demote)$/.test(action),
  );
  const detectedAt = Math.max(from, detection?.at ?? from);
  const stoppedAt = Math.max(detectedAt, ...stops.map((stop) => Math.min(stop.to ?? to, fencing?.at ?? to)));
  const fencedAt = Math.max(stoppedAt, fencing?.at ?? from);
  const getLength = (start: number, end: number) => Math.round(end - from) - Math.round(start - from) || undefined;
  const phases = {
    detectMs: getLength(from, detectedAt),
    stopMs: getLength(detectedAt, stoppedAt),
    fenceMs: getLength(stoppedAt, fencedAt),
    startMs: getLength(fencedAt, to),
  };
  return { phases, detection, stops, fencing, starts: actions.filter((action) => action.from >= fencedAt) };
}
