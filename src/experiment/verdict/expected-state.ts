import { findUnmetExpectation, listServiceResourceIds } from '../history/expectation.ts';
import type { ClusterSample, FailoverRule, FaultHistory } from '../history/fault-history.ts';
import {
  listFormerHolders,
  listGuestsByPowerState,
  listGuestsHoldingResource,
  listGuestsThatLostPower,
} from '../history/samples.ts';
import { findSplitBrains } from './checkers/split-brain.ts';
import { isPlacementViolation, type Violation } from '../history/violation.ts';
import type { ResourceExpectation } from '../history/cluster-state.ts';

/* Compares one sample with the expected state. `assessPeriod` decides whether a difference has lasted too long. */

const listResourceIds = ({ expectations }: FaultHistory) => expectations.map(({ id }) => id);

/** Converts a problem that the cluster stack describes in words. The first guest that it names is at fault. */
export function toUnhealthyViolation({ guests }: ClusterSample, detail: string): Violation {
  return { type: 'unhealthy', detail, node: detail.split(/[\s,;:]/).find((word) => Object.hasOwn(guests, word)) };
}

/** Reports the resource states that could not be read. Guests that are off or paused have none. */
function findReadFailures(sample: ClusterSample, ids: readonly string[]): readonly Violation[] {
  return Object.entries(sample.guests).flatMap(([node, { power, why = '', resources }]): readonly Violation[] => {
    if (power === 'unknown') return [{ type: 'inconclusive', node, detail: `cannot read ${node}: ${why}` }];
    return ids.flatMap((resource) => {
      if (resources[resource]?.is !== 'unknown') return [];
      const detail = `cannot determine whether ${resource} is active on ${node}: ${resources[resource].why ?? ''}`;
      return { type: 'inconclusive', resource, node, detail };
    });
  });
}

function findPendingWork({ reported: { unclean, isBusy } }: ClusterSample): readonly Violation[] {
  if (unclean.length > 0)
    return unclean.map((node) => ({ type: 'fencing', node, detail: `the cluster cannot fence ${node}` }));
  return isBusy ? [{ type: 'unstable' }] : [];
}

/**
 * Checks that a resource is active where expected and that the cluster knows it.
 * @param excludedGuests - guests where being active does not count
 */
function findPlacementViolations(
  { expectations }: FaultHistory,
  sample: ClusterSample,
  expectation: ResourceExpectation,
  excludedGuests: readonly string[],
): readonly Violation[] {
  const { id: resource, state } = expectation;
  const listHolders = (id: string) => listGuestsHoldingResource(sample, id);
  const isEligible = (guest: string) => !excludedGuests.includes(guest);
  const unmet = findUnmetExpectation(expectation, expectations, listHolders, excludedGuests);
  const nodes = listHolders(resource);
  const reportedNodes = (sample.reported.active[resource] ?? []).filter(isEligible);
  if (reportedNodes.some((guest) => nodes.includes(guest))) return unmet ? [unmet] : [];

  const probes = reportedNodes.map((guest) => sample.guests[guest]?.resources[resource]);
  // An unresponsive guest reveals neither its resources nor its view of the cluster.
  const isHidden = nodes.length + probes.length === 0 && listGuestsByPowerState(sample, 'unknown').some(isEligible);
  if (isHidden || probes.some((probe) => !probe || probe.is === 'unknown'))
    return [{ type: 'inconclusive', resource, detail: `cannot confirm that ${resource} is active` }];
  if (unmet && reportedNodes.length === 0) return [unmet];
  const reasons = probes.flatMap((probe) => probe?.why ?? []);
  return [{ type: 'state-mismatch', resource, state, nodes, reportedNodes, reasons, node: reportedNodes[0] }];
}

function findUnreachableServers(history: FaultHistory, sample: ClusterSample, ids: readonly string[]) {
  return sample.refusals
    .filter(({ resources }) => resources.some((id) => ids.includes(id)))
    .map(({ resources, guest: node, server, endpoint, reason, isUnknown }): Violation => {
      if (isUnknown) return { type: 'inconclusive', detail: `cannot probe ${endpoint}: ${reason}` };
      const hasMoved = resources.some((id) => !listFormerHolders(history, id).includes(node));
      return { type: 'unreachable', resource: resources[0], node, server, endpoint, reason, hasMoved };
    });
}

/** A clone's other instances keep running anyway, so it has only recovered once it is back to its original count. */
function findMissingInstances(
  history: FaultHistory,
  sample: ClusterSample,
  { id, state }: ResourceExpectation,
): readonly Violation[] {
  const nodes = listGuestsHoldingResource(sample, id);
  if (nodes.length === 0 || nodes.length >= listFormerHolders(history, id).length) return [];
  return [{ type: 'missing-instances', resource: id, state, nodes }];
}

/** Returns the reasons why the affected services have not yet survived the fault. */
export function findFailoverViolations(
  history: FaultHistory,
  { reaction, victims, affectedResources }: FailoverRule,
  sample: ClusterSample,
): readonly Violation[] {
  const { expectations, fences } = history;
  const lostPower = listGuestsThatLostPower(history, sample);
  const hasWon = Object.keys(sample.guests).every((guest) => victims.includes(guest) || lostPower.includes(guest));
  const mayStay = reaction === 'restarts' || (reaction === 'one-side-wins' && fences && hasWon);
  const serviceIds = affectedResources.flatMap((id) => listServiceResourceIds(id, expectations));
  const affected = expectations.filter(({ id }) => serviceIds.includes(id));
  const misplaced = affected.flatMap((expectation) =>
    findPlacementViolations(
      history,
      sample,
      expectation,
      mayStay || !affectedResources.includes(expectation.id) ? [] : victims,
    ),
  );
  // Obstacles such as lost quorum explain why nothing is happening. The victim is expected to be unhealthy.
  const obstacles = sample.reported.obstacles
    .map((detail) => toUnhealthyViolation(sample, detail))
    .filter(({ node }) => !victims.some((victim) => victim === node));
  return [
    ...misplaced,
    ...(reaction === 'restarts' ? affected.flatMap((item) => findMissingInstances(history, sample, item)) : []),
    ...(misplaced.some(isPlacementViolation) ? obstacles : []),
    ...findPendingWork(sample),
    ...findUnreachableServers(history, sample, serviceIds),
    ...findReadFailures(sample, affectedResources),
  ];
}

/** Returns what blocks a recovery action: every running guest must have been read, and the cluster must be idle. */
export function findRecoveryBlockers(history: FaultHistory, sample: ClusterSample): readonly Violation[] {
  const problems = [
    ...listGuestsByPowerState(sample, 'booting').map((guest) => `${guest} has not finished booting`),
    ...listGuestsByPowerState(sample, 'paused').map((guest) => `${guest} is paused`),
  ];
  return [
    ...problems.map((detail) => toUnhealthyViolation(sample, detail)),
    ...findPendingWork(sample),
    ...findSplitBrains(history, sample),
    ...findReadFailures(sample, listResourceIds(history)),
  ];
}

/** Returns the reasons why a service is unavailable. Nodes that run no service may be down. */
export function findAvailabilityViolations(history: FaultHistory, sample: ClusterSample): readonly Violation[] {
  return [
    ...history.expectations.flatMap((expectation) => findPlacementViolations(history, sample, expectation, [])),
    ...findUnreachableServers(history, sample, listResourceIds(history)),
    ...findRecoveryBlockers(history, sample),
    ...findDisconnectedReplicas(sample),
  ];
}

function findDisconnectedReplicas({ disconnectedReplicas = [] }: ClusterSample): readonly Violation[] {
  return disconnectedReplicas.map(({ resource, guest, primary, error }) =>
    error === undefined
      ? { type: 'replica-disconnected', resource, node: guest, primary }
      : { type: 'inconclusive', resource, detail: `cannot list the connections on ${primary}: ${error}` },
  );
}

/** Checks that each primary has a replica that the cluster could promote. */
function findUnpromotableClones({ expectations }: FaultHistory, sample: ClusterSample): readonly Violation[] {
  const hasSuccessor = (id: string) =>
    sample.reported.promotionCandidates?.[id]?.some((guest) => sample.guests[guest]?.resources[id]?.isReplica);
  return expectations
    .filter(({ id, needsSuccessor }) => needsSuccessor && !hasSuccessor(id))
    .map(({ id }) => ({ type: 'no-promotable-replica', resource: id }));
}

function findFailedHealthChecks({ failedHealthChecks = [] }: ClusterSample): readonly Violation[] {
  return failedHealthChecks.map(({ guest, is, message }) => ({
    type: is === 'unhealthy' ? 'unhealthy' : 'inconclusive',
    node: guest,
    detail: message,
  }));
}

/** Returns the reasons why the cluster is not healthy and ready to fail over. */
export function findHealthViolations(history: FaultHistory, sample: ClusterSample): readonly Violation[] {
  const { out, troubles } = sample.reported;
  const poweredOff = listGuestsByPowerState(sample, 'off').map((guest) => `${guest} is powered off`);
  return [
    ...[...poweredOff, ...Object.values(out), ...troubles].map((detail) => toUnhealthyViolation(sample, detail)),
    ...findAvailabilityViolations(history, sample),
    ...history.expectations.flatMap((expectation) => findMissingInstances(history, sample, expectation)),
    ...findUnpromotableClones(history, sample),
    ...findFailedHealthChecks(sample),
  ];
}
