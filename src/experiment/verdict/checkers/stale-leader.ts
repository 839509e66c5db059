import { listAcknowledgedWrites } from '../../history/requests.ts';
import type { ClusterSample, FaultHistory, ObservationPeriod } from '../../history/fault-history.ts';
import { listGuestsHoldingResource, listGuestsThatLostPower } from '../../history/samples.ts';
import type { Violation } from '../../history/violation.ts';
import { checkSplitBrain, findSplitBrains } from './split-brain.ts';
import { checkLostWrites } from './lost-writes.ts';
import { checkDuplicateWrites } from './duplicate-writes.ts';
import { checkConcurrentWriters } from './concurrent-writers.ts';

/**
 * Recognises a split-brain that is only a stale claim. An isolated Raft leader believes that it leads until a timer
 * expires, but cannot commit anything ("In Search of an Understandable Consensus Algorithm", section 8).
 */
function toStaleLeader(
  history: FaultHistory,
  { after, samples }: ObservationPeriod,
  { resource, state, nodes }: Violation<'split-brain'>,
): Violation | undefined {
  const { clients } = history;
  if (state !== 'has a leader' || after !== 'fault') return undefined;
  if ([checkLostWrites, checkDuplicateWrites, checkConcurrentWriters].some((check) => check(history).length > 0))
    return undefined;
  const isSplit = (sample: ClusterSample) =>
    findSplitBrains(history, sample).some((item) => item.resource === resource);
  const first = samples.find(isSplit);
  const resolved = samples[samples.findLastIndex(isSplit) + 1];
  const last = samples.at(-1);
  if (!first || !resolved || !last) return undefined;
  // A node that no longer responds may still be claiming to lead.
  const hasSteppedDown = (name: string) =>
    last.guests[name]?.resources[resource]?.is === 'inactive' && !listGuestsThatLostPower(history, last).includes(name);
  const node = nodes.find(hasSteppedDown);
  if (node === undefined || listGuestsHoldingResource(last, resource).length !== 1) return undefined;
  const writes = listAcknowledgedWrites(clients?.operations ?? []).length || undefined;
  return { type: 'stale-leader', resource, node, ms: resolved.at - first.at, writes };
}

/** Checks for split-brain. A claim of leadership that ends by itself during the fault, and does no harm, only warns. */
export const checkExclusivity = (history: FaultHistory, period: ObservationPeriod): readonly Violation[] =>
  checkSplitBrain(history, period).map((splitBrain) => toStaleLeader(history, period, splitBrain) ?? splitBrain);
