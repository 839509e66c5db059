import type { Lab } from '../../config/lab.ts';
import type { Argv, Host, CommandResult } from '../../model/host.ts';
import type { PacemakerState } from '../../drivers/clusters/pacemaker/crm-mon.ts';
import type { ServiceNodeHealth } from '../../drivers/clusters/view.ts';
import type {
  ActiveState,
  ResourceActivity,
  ReportedClusterState,
  ResourceExpectation,
  FailoverSettings,
} from '../history/cluster-state.ts';
import type { Violation } from '../history/violation.ts';

/** A shell script to run on a node, paired with the script that undoes it. */
export type UndoableScript = readonly [begin: string, end: string];

/** The actions in the OCF Resource Agent API 1.1. `probe` is a monitor with an interval of 0. */
export type OcfAction = 'start' | 'stop' | 'monitor' | 'probe' | 'promote' | 'demote' | 'meta-data' | 'no-such-action';

/** The exit codes from the OCF Resource Agent API 1.1 that agents are expected to return. */
export const ocfExitCodes = {
  success: 0,
  error: 1,
  notRunning: 7,
  promoted: 8,
  failedPromoted: 9,
  degraded: 190,
  promotedDegraded: 191,
};

/** The command that the cluster would run for an agent action. */
export interface AgentInvocation {
  readonly argv: Argv;
  /** Includes the resource's parameters, so it may contain passwords. */
  readonly env: Readonly<Record<string, string>>;
  readonly timeoutMs: number;
}

/** Describes how to call a resource's agent outside the cluster. */
export interface ResourceAgent {
  /** @param timeoutMs - the timeout to pass to the agent instead of the configured one */
  readonly call: (action: OcfAction, guest: string, timeoutMs?: number) => AgentInvocation;
  /** Returns the parameters, which rules may vary by guest. Without a guest, it returns those on one of them. */
  readonly parameters: (guest?: string) => ReadonlyMap<string, string>;
  /** The agent's path in the guest. Omitted for a systemd unit. */
  readonly file?: string;
  /** Set if the cluster sends the agent notifications, which direct calls do not. */
  readonly getsNotifications?: boolean;
  /** The unit name, if the resource is a systemd unit. */
  readonly unit?: string;
  /** The IP address, if the resource is a plain virtual IP. */
  readonly address?: string;
  /** For an init script, the unit that it may delegate to (systemd-sysv-generator(8)). */
  readonly initScriptUnit?: string;
  /** Returns the command that prints the promotion score on a guest. Omitted unless the resource is promotable. */
  readonly score?: (guest: string) => Argv;
}

/** A resource that contains no others. */
export interface PrimitiveResource {
  readonly id: string;
  /** Set for the resources that have no process and exist to support a server. */
  readonly kind?: 'virtual-ip' | 'filesystem';
  /** The agent, or the reason why it cannot be called. Undefined if the cluster stack has no agents. */
  readonly agent?: ResourceAgent | string;
  /** The monitor interval for the active role. Undefined if that role is not monitored. */
  readonly monitorMs?: number;
  /** The number of failures after which the resource must leave a guest, if there is a limit. */
  readonly threshold?: number;
  /** The actions that use the lab's long default timeout because the user did not set one. */
  readonly defaultTimeoutActions?: readonly string[];
}

/** A primitive, group or clone that has no parent. The cluster moves it as a unit. */
export interface TopLevelResource {
  readonly id: string;
  /** In start order. */
  readonly primitives: readonly PrimitiveResource[];
  /** Whether clients need a promoted instance. */
  readonly isPromotable: boolean;
  /** Whether it may run (or, if promotable, be promoted) on only one guest at a time. */
  readonly isSingle: boolean;
  readonly state: ActiveState;
  /** Its systemd units, including their suffixes. */
  readonly units: readonly string[];
  /** The IDs of the resources that it is colocated with, directly or transitively. */
  readonly partners: readonly string[];
  /** The partners that a single colocation constraint or resource set ties to its active instance. */
  readonly colocatedWith: readonly string[];
  /** The IDs of the resources that share an order constraint with it. */
  readonly orderedWith: readonly string[];
  /** Set if it is configured to fence the node when it fails. */
  readonly fencesOnFailure?: boolean;
  /** The guests where it may not run or be promoted. */
  readonly banned: readonly string[];
  /** How long the cluster may appear idle before it reacts. */
  readonly reactsWithinMs: number;
  /** Why the resource is not tested, for example because it is disabled. */
  readonly skipReason?: string;
}

export type ScriptResult = Pick<CommandResult, 'code' | 'stdout' | 'stderr'>;

/** Runs sh(1) scripts in a guest. They are passed on stdin, so they can safely contain secrets. */
export interface GuestScriptRunner {
  /** The guest's name. */
  readonly name: string;
  /**
   * Runs the scripts sequentially.
   * @throws UnreachableError
   */
  readonly run: (scripts: readonly string[]) => Promise<readonly ScriptResult[]>;
  /** Returns the factor by which to scale timeouts, relative to an idle machine. */
  readonly timeoutScale: () => Promise<number>;
}

/** The data read from one guest for a sample. */
export interface GuestReading {
  /** Keyed by resource ID. */
  readonly activity: Readonly<Record<string, ResourceActivity>>;
  /** A message that is set if the cluster stack is not running on the guest. */
  readonly out?: string;
  /** Pacemaker only: the guest's view of the cluster, and whether the guest is an idle controller. */
  readonly cluster?: { readonly view: PacemakerState; readonly isIdle: boolean };
  /** Services only: the health check result. */
  readonly health?: ServiceNodeHealth;
  /** Services only: one message per unit that is starting or stopping, or that systemd has restarted. */
  readonly units?: { readonly changing: readonly string[]; readonly restarted: readonly string[] };
}

/** The guests in a cluster. Unlike `nodes`, `guests` includes remote nodes. */
export interface ClusterMembers {
  readonly nodes: readonly string[];
  readonly guests: readonly string[];
}

/** A potentially harmful setting, whether or not a scenario exposes it. */
export interface ConfigRisk {
  readonly message: string;
  /** The top-level resource's ID. Undefined for a cluster-wide risk. */
  readonly resource?: string;
  /** The type of violation that this risk is the likely cause of, if a scenario shows one. */
  readonly explains?:
    'split-brain' | 'not-running' | 'not-moved' | 'not-colocated' | 'undetected' | 'action-failed' | 'unreachable';
}

/** A single edit to the user's configuration that may fix a failure. */
export interface CandidateFix {
  /** For example, `remove rsc-role from address-with-redis`. */
  readonly message: string;
  /** The ID of the modified element. Undefined if the edit adds one. */
  readonly element?: string;
  /** The resources that, with this edit, meet their expectations in every simulated failure. */
  readonly resources: readonly string[];
  /** The primitive whose start this edit delays. Only a real cluster can show whether that helps. */
  readonly delayedPrimitive?: string;
  /**
   * Applies the edit and waits for the cluster to settle.
   * @throws CommandFailedError
   */
  readonly apply: (node: Host) => Promise<unknown>;
}

/** An expectation that the cluster's scheduler would violate after a failure. */
export interface PredictedViolation {
  readonly resource: string;
  /** For example, `molly fails`. */
  readonly failure: string;
  readonly violation: Violation;
  /** The settings that lead to it. */
  readonly causes: readonly string[];
  readonly fix?: CandidateFix;
}

/** The result of simulating failures with the scheduler. */
export interface FailoverForecast {
  /** One per root cause. */
  readonly predictions: readonly PredictedViolation[];
  /** The resources with no prediction, because their agent has not yet chosen a replica to promote. */
  readonly undecided: readonly string[];
  readonly candidateFixes: readonly CandidateFix[];
}

/** The cluster queries needed by `lab check` and `lab fault random`. Any of them may throw a LabError. */
export interface ClusterInspector {
  /** Whether the cluster uses fencing. If so, its stack does not start at boot and can report when it is idle. */
  readonly fences: boolean;
  /** How long the cluster may appear idle before it recovers. */
  readonly recoversWithinMs: number;
  /** How long the cluster must remain stable before a failback is ruled out. */
  readonly stabilityWindowMs: number;
  /** The scenarios in which no configuration of this software prevents split-brain, and the reason. */
  readonly inherentSplitBrain?: { readonly scenarios: readonly string[]; readonly why: string };
  /** Reads the user-defined resources. */
  readonly resources: (node: Host) => Promise<readonly TopLevelResource[]>;
  /**
   * Reads one guest's state.
   * @param cached - the previous reading, if only cluster state may have changed. Its probe results can be reused
   * @param controllerView - the state just read from the controller, if it shows this guest as online
   */
  readonly read: (
    guest: GuestScriptRunner,
    resources: readonly TopLevelResource[],
    cached?: GuestReading,
    controllerView?: PacemakerState,
  ) => Promise<GuestReading>;
  /** @param readings - the readings from the guests that responded, keyed by guest name */
  readonly mergeReadings: (
    readings: ReadonlyMap<string, GuestReading>,
    members: ClusterMembers,
    resources: readonly TopLevelResource[],
  ) => ReportedClusterState;
  readonly readRisks?: (nodes: readonly [Host, ...Host[]], lab: Lab) => Promise<readonly ConfigRisk[]>;
  /** @param selectedIds - the resources to make predictions for */
  readonly forecast?: (
    node: Host,
    resources: readonly TopLevelResource[],
    expectations: readonly ResourceExpectation[],
    selectedIds: readonly string[],
  ) => Promise<FailoverForecast>;
  /**
   * Describes the settings that prevent a resource from being active.
   * @param excludedGuests - guests where being active does not count
   */
  readonly explain?: (
    node: Host,
    resource: TopLevelResource,
    excludedGuests: readonly string[],
  ) => Promise<readonly string[]>;
  /**
   * Returns why a device on a node failed to fence one of the targets, or undefined if none did.
   * @throws CommandFailedError
   */
  readonly readFencingFailure?: (node: Host, targets: readonly string[]) => Promise<string | undefined>;
  readonly readFailoverSettings?: (
    node: Host,
    lab: Lab,
    resources: readonly TopLevelResource[],
  ) => Promise<FailoverSettings>;
  /** Runs `cluster.health` on a node. Omitted if every sample already includes the result. */
  readonly readNodeHealth?: (node: GuestScriptRunner) => Promise<ServiceNodeHealth>;
  /** Clears all resource failures and waits until the cluster is idle. */
  readonly cleanUp?: Argv;
  /** Stops a resource on all guests so that its agents can be called directly. */
  readonly banEverywhere?: (resource: TopLevelResource) => UndoableScript;
}
