import { type ClientOperation, listAcknowledgedWrites } from '../../history/requests.ts';
import type { FaultHistory } from '../../history/fault-history.ts';
import type { Violation } from '../../history/violation.ts';

/**
 * Finds pairs of instances that were active at the same time. An instance is known to be active from its first
 * response until the start of its last request.
 */
export function findActiveInstanceOverlaps(operations: readonly ClientOperation[]) {
  const spans = new Map<string, { from: number; to: number }>();
  for (const { instance, from, to } of listAcknowledgedWrites(operations)) {
    const span = spans.get(instance) ?? { from: Infinity, to: 0 };
    spans.set(instance, { from: Math.min(span.from, to), to: Math.max(span.to, from) });
  }
  // Ignore writes for which the client did not report the responding instance.
  spans.delete('');
  const sorted = [...spans].sort(([, a], [, b]) => a.from - b.from);
  return sorted.flatMap(([name, { from, to }], n) => {
    const earlier = sorted.slice(0, n).find(([, span]) => span.to > from);
    if (!earlier) return [];
    const [other, span] = earlier;
    return [{ from, to: Math.max(from, Math.min(to, span.to)), names: [other, name] }];
  });
}

/** Checks that only one instance of the service acknowledged writes at a time. */
export const checkConcurrentWriters = ({ clients }: FaultHistory): readonly Violation[] =>
  findActiveInstanceOverlaps(clients?.operations ?? []).map(({ names }) => ({
    type: 'concurrent-writers',
    instances: names,
  }));
