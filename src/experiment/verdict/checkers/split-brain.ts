import type { ClusterSample, FaultHistory, ObservationPeriod } from '../../history/fault-history.ts';
import { listFormerHolders, listGuestsHoldingResource, listGuestsThatLostPower } from '../../history/samples.ts';
import type { Violation } from '../../history/violation.ts';

/** No cluster can move a resource to another guest and back within this time. */
const minRoundTripMs = 2000;

/**
 * Finds the single-instance resources that one sample shows on several nodes. A partly active group counts, as one
 * virtual IP or mount on two nodes is enough to do harm.
 */
export function findSplitBrains(history: FaultHistory, sample: ClusterSample): readonly Violation<'split-brain'>[] {
  const rebooted = listGuestsThatLostPower(history, sample);
  return history.expectations.flatMap(({ id, state, isSingle }) => {
    const claims = Object.entries(sample.guests).flatMap(([node, { power, resources }]) => {
      if (power === 'paused' && history.fences && listFormerHolders(history, id).includes(node))
        return { node, reasons: [`${node} is frozen but has not been fenced`] };
      const { is, why } = resources[id] ?? {};
      if (is === 'active' || is === 'partly')
        return { node, reasons: [rebooted.includes(node) ? `${id} became active on ${node} at boot` : undefined, why] };
      const overlaps = sample.overlaps?.some(({ resource, guest }) => resource === id && guest === node);
      return overlaps ? { node, reasons: [`${node} briefly held the virtual IP`] } : [];
    });
    if (!isSingle || claims.length < 2) return [];
    const reasons = [...new Set(claims.flatMap((claim) => claim.reasons))].filter((reason) => reason !== undefined);
    return { type: 'split-brain', resource: id, state, nodes: claims.map(({ node }) => node), reasons };
  });
}

/**
 * Checks that no resource was active on two nodes at once. One sample is no proof, because guests respond at
 * different times. Proof requires a second such sample, a node that also holds the resource in the samples before
 * and after, or a `VirtualIpOverlap`.
 */
export function checkSplitBrain(history: FaultHistory, period: ObservationPeriod): readonly Violation<'split-brain'>[] {
  const { at, limits, samples } = period;
  const proven = samples.flatMap((sample, index) =>
    findSplitBrains(history, sample).filter(({ resource, nodes }) => {
      if (sample.overlaps?.some((overlap) => overlap.resource === resource)) return true;
      const earlier = samples[index - 1];
      const later = samples[index + 1];
      const hasRebooted = listGuestsThatLostPower(history, sample).some((node) => nodes.includes(node));
      const mayStepDown = sample.at - at < limits.stepDownMs && !hasRebooted;
      if (!earlier || mayStepDown) return false;
      if (findSplitBrains(history, earlier).some((other) => other.resource === resource)) return true;
      if (!later || later.at - earlier.at > minRoundTripMs) return false;
      const holds = (node: string, other: ClusterSample) => listGuestsHoldingResource(other, resource).includes(node);
      return nodes.some((node) => holds(node, earlier) && holds(node, later));
    }),
  );
  return history.expectations.flatMap(({ id }) => proven.find(({ resource }) => resource === id) ?? []);
}
