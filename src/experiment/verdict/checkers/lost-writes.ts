import { type ClientHistory, listSuccessfulReads, listAcknowledgedWrites } from '../../history/requests.ts';
import type { FaultHistory } from '../../history/fault-history.ts';
import { listServiceResourceIds } from '../../history/expectation.ts';
import { listGuestsHoldingResource } from '../../history/samples.ts';
import type { WriteLoss, Violation } from '../../history/violation.ts';

/** An acknowledged write that is missing from a later read. Times are in milliseconds since the clients started. */
export interface LostWrite {
  readonly number: number;
  /** When the write was acknowledged, and by which instance. */
  readonly to: number;
  readonly instance: string;
  /** The start time of the first read that did not return the value. */
  readonly readFrom: number;
  /** Whether the final read returned the write. If not, the write is lost. */
  readonly isLate: boolean;
}

/** Finds the lost and the late writes. Every read must return all writes that were acknowledged before it started. */
export function findLostWrites({
  operations,
  earlierWrites = [],
}: Pick<ClientHistory, 'operations' | 'earlierWrites'>): readonly LostWrite[] {
  const reads = listSuccessfulReads(operations).map(({ from, numbers }) => ({ from, numbers: new Set(numbers) }));
  const writes = [{ numbers: earlierWrites, to: -Infinity, instance: '' }, ...listAcknowledgedWrites(operations)];
  return writes.flatMap(({ numbers, to, instance }) =>
    numbers.flatMap((number) => {
      const read = reads.find((candidate) => to < candidate.from && !candidate.numbers.has(number));
      const isLate = reads.at(-1)?.numbers.has(number) === true;
      return read ? [{ number, to, instance, readFrom: read.from, isLate }] : [];
    }),
  );
}

/**
 * Returns the node that served the clients at each sample in which one did: the virtual IP's, or else the primary's.
 * It is undefined during a split-brain.
 */
function listServingNodes({ rule, expectations, periods }: FaultHistory) {
  const serviceIds = rule?.affectedResources.flatMap((id) => listServiceResourceIds(id, expectations)) ?? [];
  const singles = expectations.filter(({ id, isSingle }) => isSingle && serviceIds.includes(id));
  const { id = '' } = singles.find((expectation) => expectation.with !== undefined) ?? singles[0] ?? {};
  return periods
    .flatMap(({ samples }) => samples)
    .flatMap((sample) => {
      const [node, other] = listGuestsHoldingResource(sample, id);
      return node === undefined ? [] : { at: sample.at, node: other === undefined ? node : undefined };
    });
}

/** Groups missing writes by the node that acknowledged them and the node that lacked them, the largest group first. */
function listWriteLosses(
  history: FaultHistory,
  clients: ClientHistory,
  writes: readonly LostWrite[],
): readonly WriteLoss[] {
  const serving = listServingNodes(history);
  const findNodeBefore = (ms: number) => (serving.findLast(({ at }) => at <= clients.began + ms) ?? serving[0])?.node;
  const findNodeAfter = (ms: number) => (serving.find(({ at }) => at >= clients.began + ms) ?? serving.at(-1))?.node;
  const losses = new Map<string, WriteLoss>();
  for (const { to, instance, readFrom } of writes.filter((write) => Number.isFinite(write.to))) {
    const missingFrom = findNodeAfter(readFrom);
    // If the service moved between two samples, the write went to whichever node does not lack it.
    const node = findNodeBefore(to) === missingFrom ? findNodeAfter(to) : findNodeBefore(to);
    const acknowledgedBy = node ?? instance;
    const key = JSON.stringify([acknowledgedBy, missingFrom]);
    if (acknowledgedBy !== '')
      losses.set(key, { count: (losses.get(key)?.count ?? 0) + 1, acknowledgedBy, missingFrom });
  }
  return [...losses.values()].sort((a, b) => b.count - a.count);
}

/** Checks that every read returned all the writes that were acknowledged before it. A late write is not lost. */
export function checkLostWrites(history: FaultHistory): readonly Violation[] {
  const { clients } = history;
  if (!clients) return [];
  const missing = findLostWrites(clients);
  const acknowledged = listAcknowledgedWrites(clients.operations).length + (clients.earlierWrites?.length ?? 0);
  const report = (type: 'lost-writes' | 'stale-reads', writes: readonly LostWrite[]): readonly Violation[] =>
    writes.length > 0
      ? [{ type, count: writes.length, acknowledged, losses: listWriteLosses(history, clients, writes) }]
      : [];
  const lost = missing.filter(({ isLate }) => !isLate);
  const late = missing.filter(({ isLate }) => isLate);
  return [...report('lost-writes', lost), ...report('stale-reads', late)];
}
