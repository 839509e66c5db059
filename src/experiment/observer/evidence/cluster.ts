import { listServiceResourceIds } from '../../history/expectation.ts';
import type { ClusterUnderTest } from '../cluster-under-test.ts';
import type { ClusterSample, FaultHistory } from '../../history/fault-history.ts';
import { listGuestsByPowerState } from '../../history/samples.ts';
import type { FailureEvidence } from '../../history/evidence.ts';
import { isPlacementViolation, type Violation } from '../../history/violation.ts';

/** A cluster at the time of a failure. */
export interface FailureContext {
  readonly tested: ClusterUnderTest;
  readonly history: FaultHistory;
  readonly sample: ClusterSample;
  /** The violations of one category, symptom first. */
  readonly violations: readonly Violation[];
}

/** The cause of a `not-colocated` violation between resources that no constraint refers to. */
export const missingColocationCause = 'no group or colocation constraint keeps them together';

/** Returns the guests that the resources had to leave. */
function listExcludedGuests({ rule, periods }: FaultHistory): readonly string[] {
  return periods.at(-1)?.after === 'fault' && rule && rule.reaction !== 'restarts' ? rule.victims : [];
}

/** Returns the nodes whose cluster stack can be queried, those unaffected by the fault first. */
function listMemberHosts({ tested, history, sample }: FailureContext) {
  const { out, unclean } = sample.reported;
  const isExcluded = (name: string) => Number(listExcludedGuests(history).includes(name));
  return listGuestsByPowerState(sample, 'on')
    .filter((name) => tested.nodes.includes(name) && !(name in out) && !unclean.includes(name))
    .toSorted((a, b) => isExcluded(a) - isExcluded(b))
    .map((name) => tested.context.hosts.host(name));
}

/** Finds out why the cluster cannot fence a guest. Any other node may have run the fence device. */
async function readFencerCauses(scene: FailureContext): Promise<readonly string[]> {
  for (const node of listMemberHosts(scene)) {
    const cause = await scene.tested.inspection.readFencingFailure?.(node, scene.sample.reported.unclean);
    if (cause !== undefined) return [cause];
  }
  return [];
}

/** Finds out why the cluster does not start or move a resource. */
async function readSchedulerCauses(scene: FailureContext): Promise<readonly string[]> {
  const { tested, history, sample, violations } = scene;
  const [node] = listMemberHosts(scene);
  const misplaced = violations.filter(isPlacementViolation);
  const resources = tested.resources.filter(({ id }) => misplaced.some(({ resource }) => resource === id));
  const excludedGuests = listExcludedGuests(history);
  // The scheduler would blame the constraints that make the rest of the service wait for a promotion.
  const unpromotable = resources.find(({ id }) =>
    sample.reported.promotionCandidates?.[id]?.every((guest) => excludedGuests.includes(guest)),
  );
  const resource = resources.find(({ isPromotable }) => isPromotable) ?? resources[0];
  // After a failed start, the scheduler would only point to the fail count.
  const hasFailedStart = history.periods.at(-1)?.failures.some(({ what }) => what.startsWith('start '));
  if (!node || !resource || !tested.inspection.explain || hasFailedStart) return [];
  const [symptom] = misplaced;
  if (symptom?.type === 'not-colocated')
    return resource.partners.includes(symptom.server.resource) ? [] : [missingColocationCause];
  const causes = await tested.inspection.explain(node, resource, excludedGuests);
  return causes.length === 0 && unpromotable ? [`no ${unpromotable.id} replica has a promotion score`] : causes;
}

/** Returns the service's risky settings that are known to cause one of these violations. */
async function readRiskCauses(scene: FailureContext): Promise<readonly string[]> {
  const { tested, history, violations } = scene;
  const [first, ...others] = listMemberHosts(scene);
  const risks = first && (await tested.inspection.readRisks?.([first, ...others], tested.context.lab));
  const involved = [
    ...violations.flatMap(({ resource }) => resource ?? []),
    ...(history.rule?.affectedResources ?? []),
  ];
  const serviceIds = involved.flatMap((id) => listServiceResourceIds(id, history.expectations));
  return (risks ?? [])
    .filter(({ explains }) => violations.some(({ type }) => type === explains))
    .filter(({ resource }) => resource === undefined || serviceIds.includes(resource))
    .map(({ message }) => message);
}

/**
 * Asks the cluster stack for the cause of a failure.
 * @throws LabError
 */
export async function readClusterEvidence(scene: FailureContext): Promise<readonly FailureEvidence[]> {
  const { violations, sample } = scene;
  const has = (type: Violation['type']) => violations.some((violation) => violation.type === type);
  const read = async () => {
    if (has('fencing')) return readFencerCauses(scene);
    const settings = await readSchedulerCauses(scene);
    const isExplained = violations.some(
      (violation) => violation.type === 'split-brain' && violation.reasons.length > 1,
    );
    if (settings.length > 0 || isExplained) return settings;
    // Actions that failed before the recording started, or on a rejoining node, have no violation of their own.
    const failures = has('action-failed') || has('split-brain') ? [] : sample.reported.failed.slice(0, 2);
    return [...(await readRiskCauses(scene)), ...failures];
  };
  return (await read()).map((detail) => ({ type: 'cluster', detail }));
}
