import type { TopLevelResource } from '../clusters/inspection.ts';
import { listActiveInstances } from '../clusters/instances.ts';
import { type Fault, isResourceFault } from '../faults/fault.ts';
import { listGuestsHoldingResource } from '../history/samples.ts';
import type { ExpectedReaction, PeriodTimeouts, FailoverRule, ClusterSample } from '../history/fault-history.ts';
import type { ClusterView } from '../../drivers/clusters/view.ts';

/** The faults in one test, and the cluster that they are injected into. */
export interface FailoverRuleInput {
  readonly fault: Fault;
  /** The guests or resources that the fault targets. */
  readonly targets: readonly string[];
  /** Overrides the fault's expected reaction. */
  readonly reaction?: ExpectedReaction;
  readonly running: readonly TopLevelResource[];
  /** The last sample before the fault. */
  readonly before: ClusterSample;
  /** The cluster view that a fault uses to locate a resource's guest. */
  readonly view: ClusterView;
  readonly fences: boolean;
  /** The corosync token timeout. */
  readonly tokenMs: number;
  /** The timeout multiplier, relative to an idle machine. */
  readonly timeoutScale: number;
}

/** How long to sustain a fault that the cluster need not react to. */
const mayMoveDurationMs = 15_000;
/** How long one guest must be the sole leader in a cluster without fencing. keepalived takes over after 3.6 s. */
const soleLeaderMs = 5000;
/** Monitors with a longer interval are not waited for. */
const maxMonitorIntervalMs = 120_000;
/** ocf:pacemaker:ping retries for a few seconds, and its attribute takes effect 5 s after that. */
const dampenMs = 20_000;

/** Returns the guests that a fault targets and the resources that must react. */
function findAffected({ fault, targets, running, before, view }: FailoverRuleInput) {
  if (!isResourceFault(fault)) {
    const affected = running.filter(({ id }) =>
      listGuestsHoldingResource(before, id).some((guest) => targets.includes(guest)),
    );
    return { victims: targets, affected };
  }
  const isNamed = ({ id }: { readonly id: string }) => targets.includes(id);
  const affected = running.filter((resource) => isNamed(resource) || resource.primitives.some(isNamed));
  return { victims: targets.flatMap((id) => listActiveInstances(view, id)[0]?.guest ?? []), affected };
}

/** Returns the longest monitor interval that `lab` waits for, in milliseconds. */
export const getSlowestMonitorMs = (resources: readonly TopLevelResource[]): number =>
  Math.max(
    0,
    ...resources.flatMap(({ primitives }) =>
      primitives.map(({ monitorMs = 0 }) => (monitorMs > maxMonitorIntervalMs ? 0 : monitorMs)),
    ),
  );

function getDetection(
  { fault, fences, tokenMs }: FailoverRuleInput,
  affected: readonly TopLevelResource[],
): Pick<FailoverRule, 'detectedBy' | 'detectionTimeoutMs'> {
  if (fences && fault.breaksResource)
    return { detectedBy: 'monitor', detectionTimeoutMs: getSlowestMonitorMs(affected) };
  // corosync needs little more than two token timeouts.
  if (fences && !fault.recoversWithoutFencing && !fault.sparesCluster)
    return { detectedBy: 'node-loss', detectionTimeoutMs: 60_000 + 10 * tokenMs };
  return { detectedBy: 'immediate', detectionTimeoutMs: 0 };
}

/** Determines what must happen after a fault and how long to wait for it. */
export function buildFailoverRule(input: FailoverRuleInput): {
  readonly rule: FailoverRule;
  readonly limits: Partial<PeriodTimeouts>;
} {
  const { fault, fences, running, timeoutScale } = input;
  const { recoversWithoutFencing, breaksResource, halts, sparesCluster } = fault;
  const { victims, affected } = findAffected(input);
  const reachesThreshold = affected.some(({ primitives }) =>
    primitives.some((primitive) => primitive.threshold === 1 && input.targets.includes(primitive.id)),
  );
  const reaction = input.reaction ?? (breaksResource && reachesThreshold ? 'moves' : fault.reaction) ?? 'may-move';
  const mayFence = breaksResource && affected.some(({ fencesOnFailure }) => fencesOnFailure);
  const ids = affected.map(({ id }) => id);
  const flags = { recoversWithoutFencing, breaksResource, mayFence, halts, sparesCluster };
  const rule = { reaction, victims, affectedResources: ids, ...getDetection(input, affected), ...flags };
  // Only a monitor can detect the loss of a network that the cluster itself does not use.
  const networkDetectionMs = fences && sparesCluster ? getSlowestMonitorMs(running) + dampenMs : 0;
  const reactionTimeoutMs =
    Math.max(5000, ...affected.map(({ reactsWithinMs }) => reactsWithinMs)) * timeoutScale + networkDetectionMs;
  if (reaction === 'may-move') return { rule, limits: { steadyMs: mayMoveDurationMs } };
  return { rule, limits: { reactionTimeoutMs, steadyMs: fences ? 0 : soleLeaderMs } };
}
