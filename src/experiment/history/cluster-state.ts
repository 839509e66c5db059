/* What a cluster is expected to do, and what it reports about itself, whatever its stack. */

/** What it means for a resource to be active, as a phrase for messages. */
export type ActiveState = 'runs' | 'is promoted' | 'has a leader';

/** The conditions that a resource must meet in a healthy cluster, derived from the initial healthy state. */
export interface ResourceExpectation {
  readonly id: string;
  readonly state: ActiveState;
  /** Whether it may be active on only one guest at a time. */
  readonly isSingle: boolean;
  /** For a virtual IP or filesystem, the ID of the server that must be active on the same guest. */
  readonly with?: string;
  /** If set, every replica must be connected to the active instance, with one of these TCP ports at either end. */
  readonly replicaPorts?: readonly number[];
  /** If set, a replica must have a promotion score. */
  readonly needsSuccessor?: boolean;
}

/** Whether a resource is active on a guest, meaning running and, if promotable, promoted. */
export interface ResourceActivity {
  /** `partly` means that only some members of a group are active. */
  readonly is: 'active' | 'partly' | 'inactive' | 'unknown';
  /** Why the state is unknown, why a running instance is not active, or what starts it outside the cluster. */
  readonly why?: string;
  /** Set if an unpromoted instance is running on the guest. */
  readonly isReplica?: true;
}

/** The state that the cluster stack itself reports, merged across all guests. It may differ from reality. */
export interface ReportedClusterState {
  /** The guests where each resource is active, keyed by resource ID. */
  readonly active: Readonly<Record<string, readonly string[]>>;
  /** The guests where the cluster may promote an instance, keyed by the ID of each promotable resource. */
  readonly promotionCandidates?: Readonly<Record<string, readonly string[]>>;
  /** The nodes that at least one node sees as offline. */
  readonly lost: readonly string[];
  /** The nodes that at least one node has yet to fence. */
  readonly unclean: readonly string[];
  /** See `ClusterView.fencedAt`. */
  readonly fencedAt?: Readonly<Record<string, string>>;
  /** Whether a start, stop or election is in progress. */
  readonly isBusy: boolean;
  /** `GuestReading.out`, keyed by guest name. */
  readonly out: Readonly<Record<string, string>>;
  /** The failed operations that the cluster has recorded. */
  readonly failed: readonly string[];
  /** One message per condition that prevents the cluster from acting. */
  readonly obstacles: readonly string[];
  /** One message per reason why the cluster considers itself unhealthy. */
  readonly troubles: readonly string[];
}

/** The settings that determine how long the phases of a failover take. */
export interface FailoverSettings {
  /** corosync's effective timeouts. A node counts as lost once both have expired. */
  readonly tokenMs: number;
  readonly consensusMs: number;
  /** The lab.yaml keys for these timeouts whose values `lab` chose, such as `cluster.token`. */
  readonly defaultKeys: readonly string[];
  /** The monitor intervals, keyed by primitive ID. */
  readonly monitorMs: Readonly<Record<string, number | undefined>>;
  /** Set if the fence devices are `lab`'s. Holds the delay before each node is fenced. */
  readonly labFenceDelayMs?: Readonly<Record<string, number>>;
}
