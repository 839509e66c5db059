import type { ServiceNodeHealth } from '../../drivers/clusters/view.ts';
import type { EvidenceByCategory } from './evidence.ts';
import type { ResourceActivity, ReportedClusterState, ResourceExpectation } from './cluster-state.ts';
import type { RecordedRequests } from './requests.ts';

/*
 * The observations recorded around one fault. They are plain data, so reports can store them as JSON and tests can
 * re-evaluate them. Every `at` is in epoch milliseconds.
 */

/** One guest's state at a point in time. */
export interface GuestSample {
  /** `unknown` means that the guest should be running but is not responding. */
  readonly power: 'on' | 'booting' | 'paused' | 'off' | 'unknown';
  /** Why the power is `unknown`. */
  readonly why?: string;
  /** How many times the guest has booted since observation started. */
  readonly boots: number;
  /** The observed activity, keyed by resource ID. Empty if the guest did not respond. */
  readonly resources: Readonly<Record<string, ResourceActivity>>;
}

/** A test connection that a server did not accept. */
export interface FailedConnection {
  /** The resource IDs of the server and its virtual IP. */
  readonly resources: readonly [string, ...string[]];
  readonly server: string;
  /** The guest that should have responded. */
  readonly guest: string;
  /** For example, `192.168.77.100:80`. */
  readonly endpoint: string;
  readonly reason: string;
  /** Set if the connection could not be attempted. */
  readonly isUnknown?: true;
}

/** A replica that is not connected to the active instance. */
export interface DisconnectedReplica {
  readonly resource: string;
  readonly guest: string;
  /** The active instance's guest. */
  readonly primary: string;
  /** Set if the connections could not be listed. */
  readonly error?: string;
}

/** A guest acquired a resource's virtual IP, perhaps only briefly, while another guest still held it. */
export interface VirtualIpOverlap {
  readonly resource: string;
  readonly guest: string;
}

/** The entire cluster's state at a point in time. */
export interface ClusterSample {
  readonly at: number;
  readonly guests: Readonly<Record<string, GuestSample>>;
  readonly reported: ReportedClusterState;
  readonly refusals: readonly FailedConnection[];
  /** The overlaps since the previous sample. Omitted if there are none. */
  readonly overlaps?: readonly VirtualIpOverlap[];
  /** Not checked while a fault is active. */
  readonly disconnectedReplicas?: readonly DisconnectedReplica[];
  /** The nodes on which a Pacemaker lab's `cluster.health` did not pass. Not checked while a fault is active. */
  readonly failedHealthChecks?: readonly ServiceNodeHealth[];
}

/** An agent action that failed when run by the cluster. */
export interface FailedAction {
  readonly guest: string;
  /** The top-level resource's ID. */
  readonly resource: string;
  readonly primitive?: string;
  /** The operation and its result: `monitor not running`. */
  readonly what: string;
  readonly message: string;
  /** Missing from the recordings of version 2.0. */
  readonly at?: number;
}

/** How long a period may last. */
export interface PeriodTimeouts {
  /** How long the expected state must last. It must also appear in at least two samples. */
  readonly steadyMs: number;
  /** How long the cluster may appear idle before it reacts. */
  readonly reactionTimeoutMs: number;
  /** How long an unresponsive guest or server is assumed to be merely slow. */
  readonly responseTimeoutMs: number;
  /** How long a stopped cluster stack is assumed to be about to start. */
  readonly startMs: number;
  /** How long a guest that has not rebooted may hold on to a resource that another guest has taken over. */
  readonly stepDownMs: number;
  /** How long a replaced leader is given to step down while the fault lasts. Default: 0. */
  readonly staleLeaderMs?: number;
  /** How long a cluster may be busy. */
  readonly maxBusyMs: number;
}

/**
 * What an administrator does after a failover: power the guest on (`boot`), turn a former primary into a replica
 * (`rejoin`) and start the cluster stack (`start`).
 */
export type RecoveryAction = 'boot' | 'rejoin' | 'start';

/** The observations that follow one action by `lab`. */
export interface ObservationPeriod {
  /** `setup` is the period before the fault, and `end` is the period after it is cleared. */
  readonly after: 'setup' | 'fault' | 'end' | RecoveryAction;
  /** The action, such as `lab fault power molly`. */
  readonly message: string;
  readonly at: number;
  readonly limits: PeriodTimeouts;
  readonly samples: readonly ClusterSample[];
  readonly failures: readonly FailedAction[];
  /** Why the action failed, if it did. */
  readonly error?: string;
  /** Set if the clients could not read their data at the end of the period. */
  readonly hasReadFailed?: boolean;
  /** Collected at the end of the period, if it contains violations. */
  readonly evidence?: EvidenceByCategory;
}

/**
 * How the cluster must react to a fault.
 * - `moves`: each affected resource becomes active on another guest.
 * - `one-side-wins`: the resource either fails over, or stays in place while all other guests are fenced.
 * - `restarts`: the cluster detects the resource failure and restarts the resource on any guest.
 * - `may-move`: no reaction is required, but the resource must be active after the fault.
 */
export type ExpectedReaction = 'moves' | 'one-side-wins' | 'restarts' | 'may-move';

/** What must happen while a fault is active. */
export interface FailoverRule {
  readonly reaction: ExpectedReaction;
  /** The guests targeted by the fault. */
  readonly victims: readonly string[];
  /** The resources that must react. */
  readonly affectedResources: readonly string[];
  /** How the cluster detects the fault. */
  readonly detectedBy: 'immediate' | 'monitor' | 'node-loss';
  /** How long detection may take. */
  readonly detectionTimeoutMs: number;
  /** Set if the cluster must cope without fencing. */
  readonly recoversWithoutFencing?: boolean;
  /** Set if the fault breaks a resource, so monitor failures are expected. */
  readonly breaksResource?: boolean;
  /** Set if the fault disconnects one network, but leaves the guest running and reachable on the others. */
  readonly sparesCluster?: boolean;
  /** Set if the configuration calls for fencing despite `recoversWithoutFencing`. */
  readonly mayFence?: boolean;
  /** Set if the samples must show the victims losing power or freezing. */
  readonly halts?: boolean;
  /** If set, the cluster must fence exactly one of these guests. If empty, no node may be fenced or lost. */
  readonly fencingCandidates?: readonly string[];
}

/** Everything observed around one fault. For `lab test`, which injects no fault itself, it has no periods. */
export interface FaultHistory extends RecordedRequests {
  /**
   * Whether the cluster uses fencing. If so, a paused guest still holds its resources, and `lab` starts the stack.
   */
  readonly fences: boolean;
  /** Set if the service has a virtual IP. Missing from the recordings of version 2.0. */
  readonly hasVirtualIp?: true;
  /** The IDs of the resources that accept connections. Missing from the recordings of version 2.1. */
  readonly serverIds?: readonly string[];
  /** Set if lab.yaml defines `cluster.rejoin`. */
  readonly canRejoin?: boolean;
  /** The expectation for each resource that must be active in a healthy cluster. */
  readonly expectations: readonly ResourceExpectation[];
  /** Undefined before the fault. */
  readonly rule?: FailoverRule;
  readonly periods: readonly ObservationPeriod[];
  /** For `lab test`: the commands of its program that may have injected a fault. */
  readonly possibleFaults?: readonly PossibleFault[];
  /** Why the fault could not be injected, if so. */
  readonly injectionError?: string;
  /** Set if the fault only served to move the service to the guest that the scenario targets. */
  readonly isPreparation?: true;
}

/** A command that a `lab test` program ran one or more times. */
export interface PossibleFault {
  /** When each run started, in epoch milliseconds and in order. */
  readonly times: readonly number[];
  /** Whether lab does not know what the command does. */
  readonly mayBePoll: boolean;
}
