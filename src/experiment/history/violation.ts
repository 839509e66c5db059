import type { ActiveState } from './cluster-state.ts';

/** When a violation occurred: before the fault, while it was active, or after it was cleared. */
export type ScenarioPhase = 'setup' | 'fault' | 'recovery';

interface Placement {
  /** A top-level resource's ID. */
  resource: string;
  state: ActiveState;
  /** The nodes where the resource is active. */
  nodes: readonly string[];
}

/** A description supplied by the cluster stack, an agent test or a configuration check. */
interface Described {
  detail: string;
}

/** The clients' most common error message, if they printed any. */
interface ClientError {
  error?: string;
}

/** An outage of `ms`. `stream` names its `RequestStream` if there are several. */
interface StreamOutage extends ClientError {
  ms: number;
  /** Set if the outage had not ended when the measurement did, so that `ms` is only a lower bound. */
  neverRecovered?: true;
  stream?: string;
}

/** An outage in which `failed` of the `requests` failed, and the others succeeded. */
interface PartialOutage extends StreamOutage {
  requests: number;
  failed: number;
}

/** `count` writes that one node or instance acknowledged, and that a read from another did not return. */
export interface WriteLoss {
  readonly count: number;
  readonly acknowledgedBy: string;
  readonly missingFrom?: string;
}

/** `count` of the `acknowledged` writes that a later read did not return. */
interface MissingWrites {
  count: number;
  acknowledged: number;
  losses?: readonly WriteLoss[];
}

/** The data that each type of violation carries. Durations are in milliseconds. */
interface ViolationFields {
  /** A single-instance resource is active on several nodes. `reasons` are the probes' explanations. */
  'split-brain': Placement & { reasons: readonly string[] };
  'not-running': Omit<Placement, 'nodes'>;
  /** The resource stayed on a node that it had to leave. */
  'not-moved': Placement;
  'not-colocated': Placement & { server: Readonly<Placement> };
  /** A clone has fewer instances than before the fault. */
  'missing-instances': Placement;
  /** The cluster reports the resource on other nodes than those where it is really active. */
  'state-mismatch': Placement & { reportedNodes: readonly string[]; reasons: readonly string[] };
  unreachable: { resource: string; node: string; server: string; endpoint: string; reason: string; hasMoved: boolean };
  'replica-disconnected': { resource: string; node: string; primary: string };
  /** No replica has a promotion score. */
  'no-promotable-replica': { resource: string };
  'action-failed': Described & { resource: string; node: string; primitive: string; action: string };
  /** The cluster did not notice the fault. */
  undetected: { ms: number };
  /** A node cannot be fenced, or was not fenced when it had to be. */
  fencing: Described;
  /** `expected` lists the nodes of which exactly one had to be fenced. */
  'unexpected-fencing': { node: string; expected: readonly string[] };
  unhealthy: Described;
  /** The cluster never settles. */
  unstable: object;
  /** The writes are missing from the last read. */
  'lost-writes': MissingWrites;
  /** The writes were missing from a read, but the last read returned them. */
  'stale-reads': MissingWrites;
  'duplicate-writes': { count: number };
  /** The read client kept failing after the cluster had settled. `movedTo` is the guest that took over, if any. */
  'read-failed': ClientError & { movedTo?: string };
  /** An outage lasted too long, although some of its requests succeeded. */
  'failing-requests': PartialOutage;
  /** The service went down more often than a fault explains: `outages` times in `ms`, for `downtimeMs` in total. */
  flapping: StreamOutage & { outages: number; downtimeMs: number; allowanceMs: number };
  /** No request succeeded for too long. `isReadOnly` is set if reads did, and `endpoints` if the probe measured it. */
  downtime: StreamOutage & { limitMs: number; isReadOnly?: true; endpoints?: readonly string[] };
  /** The clients saw several instances acknowledge writes at the same time. */
  'concurrent-writers': { instances: readonly string[] };
  /** A resource agent broke the rule of an agent scenario. `resource` is the primitive. */
  'agent-bug': Described & { resource: string };
  /** A rule could not be evaluated, so the scenario proves nothing. */
  inconclusive: Described;
  /** A crashed primary needs manual recovery before it can rejoin as a replica. */
  'former-primary': { resource: string; node: string };
  /** A rebooted node took the service back from a healthy one. */
  failback: { node: string; successor: string };
  /** A replaced leader claimed to lead for `ms`, then stepped down by itself. `writes` were acknowledged and kept. */
  'stale-leader': { resource: string; node: string; ms: number; writes?: number };
  /** Some requests failed for as long as the fault lasted, because the clients kept choosing the faulty node. */
  'faulty-node-errors': PartialOutage;
  /** A part of the service that `lab` cannot observe, and therefore does not test. */
  'blind-spot': Described;
  /** A setting or behaviour that broke no rule here, but may do so in production. Each `topic` is reported once. */
  risk: Described & { topic?: string };
}

export type ViolationType = keyof ViolationFields;

interface ViolationContext {
  readonly resource?: string;
  /** The node at fault, if there is a single one. */
  readonly node?: string;
  /** Omitted if the violation does not come from a fault history. */
  readonly phase?: ScenarioPhase;
  /** Set if the cluster was left in this state, with no fault active. */
  readonly persists?: boolean;
  /** The usual remedy, if the check that found the violation knows it. */
  readonly hint?: string;
}

/** A broken rule, as plain data. `report/wording/` turns it into a sentence. */
export type Violation<Type extends ViolationType = ViolationType> = {
  [Name in Type]: ViolationContext & { readonly type: Name } & Readonly<ViolationFields[Name]>;
}[Type];

/**
 * Violations in different categories have independent causes. Within `availability`, one violation in a scenario
 * usually leads to the others. An `advisory` never fails a scenario.
 */
export type ViolationCategory = 'data' | 'exclusivity' | 'availability' | 'inconclusive' | 'advisory';

/** Each type's category. Within a category, the symptoms that a client would notice come before their causes. */
export const violationCategories: Readonly<Record<ViolationType, ViolationCategory>> = {
  'lost-writes': 'data',
  'duplicate-writes': 'data',
  'stale-reads': 'data',
  'split-brain': 'exclusivity',
  'concurrent-writers': 'exclusivity',
  'not-running': 'availability',
  'not-moved': 'availability',
  'not-colocated': 'availability',
  'state-mismatch': 'availability',
  unreachable: 'availability',
  'missing-instances': 'availability',
  'replica-disconnected': 'availability',
  'unexpected-fencing': 'availability',
  'action-failed': 'availability',
  undetected: 'availability',
  fencing: 'availability',
  unhealthy: 'availability',
  'no-promotable-replica': 'availability',
  unstable: 'availability',
  'read-failed': 'availability',
  downtime: 'availability',
  'failing-requests': 'availability',
  flapping: 'availability',
  'agent-bug': 'availability',
  inconclusive: 'inconclusive',
  'former-primary': 'advisory',
  failback: 'advisory',
  'stale-leader': 'advisory',
  'faulty-node-errors': 'advisory',
  'blind-spot': 'advisory',
  risk: 'advisory',
};

/** Checks whether a violation is only that requests failed. The cluster's state does not say why. */
export const isRequestViolation = (
  violation: Violation,
): violation is Violation<'read-failed' | 'downtime' | 'failing-requests' | 'flapping'> =>
  ['read-failed', 'downtime', 'failing-requests', 'flapping'].includes(violation.type);

/** Checks whether a violation is that reads lacked acknowledged writes, whether or not they turned up later. */
export const isMissingWritesViolation = (violation: Violation): violation is Violation<'lost-writes' | 'stale-reads'> =>
  ['lost-writes', 'stale-reads'].includes(violation.type);

/** Checks whether a violation means that a resource is not where it should be. The scheduler may know why. */
export const isPlacementViolation = ({ type }: Violation): boolean =>
  ['not-running', 'not-moved', 'not-colocated', 'state-mismatch'].includes(type);

/** Sorts the earliest phase first, and within a phase the symptom before its causes. */
export function sortViolations(violations: readonly Violation[]): readonly Violation[] {
  const phaseRank = ({ phase }: Violation) => ['setup', 'fault', 'recovery', undefined].indexOf(phase);
  const typeRank = ({ type }: Violation) => Object.keys(violationCategories).indexOf(type);
  return violations.toSorted((a, b) => phaseRank(a) - phaseRank(b) || typeRank(a) - typeRank(b));
}

/** The violation types that `cluster.accept` may name. Missing data can never be accepted. */
export const acceptableViolationTypes = (Object.keys(violationCategories) as ViolationType[]).filter(
  (type) => !['inconclusive', 'advisory'].includes(violationCategories[type]),
);
