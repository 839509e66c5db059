import type { Argv, Reader } from '../../model/host.ts';

/** Two scripts for sh on a node. The second one undoes the first. */
export type Undoable = readonly [begin: string, end: string];

/** The actions of the OCF Resource Agent API 1.1. `probe` is a monitor with the interval 0. */
export type Action = 'start' | 'stop' | 'monitor' | 'probe' | 'promote' | 'demote' | 'meta-data' | 'no-such-action';

/** The exit codes of the OCF Resource Agent API 1.1 that lab expects of agents. */
export const ocf = { success: 0, unimplemented: 3, notRunning: 7, promoted: 8, degraded: 190, promotedDegraded: 191 };

/** How the cluster would run an action of an agent. */
export interface AgentCall {
  readonly argv: Argv;
  /** It has the parameters of the resource, and so may have passwords. */
  readonly env: Readonly<Record<string, string>>;
  readonly timeoutMs: number;
}

/** The agent of a resource, as lab can call it without the cluster. */
export interface ResourceAgent {
  /** @param timeoutMs the timeout that the agent is told, instead of the configured one */
  readonly call: (action: Action, guest: string, timeoutMs?: number) => AgentCall;
  /** The values of its parameters, by their names. */
  readonly parameters: ReadonlyMap<string, string>;
  /** Set if the resource is this unit of systemd. */
  readonly unit?: string;
  /** Prints the promotion score of the resource on a guest. Missing if the resource is not promotable. */
  readonly score?: (guest: string) => Argv;
}

/** A resource that contains no others. */
export interface Primitive {
  readonly id: string;
  /** The agent, or the reason why lab cannot call it. Undefined if there is no such thing as an agent. */
  readonly agent?: ResourceAgent | string;
  /** The longest interval of its monitors, in milliseconds. Undefined if it has no monitor. */
  readonly monitorMs?: number;
}

/** What the cluster moves as a whole: a primitive, or a group or clone that is in no other. */
export interface Resource {
  readonly id: string;
  /** In the order in which they start. */
  readonly primitives: readonly Primitive[];
  /** Whether clients need a promoted instance. */
  readonly isPromotable: boolean;
  /** Whether it may run on only one guest at a time. For a promotable resource: be promoted. */
  readonly isSingle: boolean;
  /** Whether a constraint ties it to the guest of another resource. */
  readonly isColocated: boolean;
  /** Set if its configuration asks for a fencing when it fails. */
  readonly fencesOnFailure?: boolean;
  /** The guests on which it may not run, or not be promoted. */
  readonly banned: readonly string[];
  /** What the configuration forbids, a sentence for each constraint. */
  readonly forbidden: readonly string[];
  /** How long the cluster may seem to do nothing, and still act afterwards, in milliseconds. */
  readonly reactsWithinMs: number;
  /** Why lab leaves it alone, for example because somebody disabled it. */
  readonly leftAlone?: string;
}

/** What `lab check` and `lab fault random` must know of a cluster. */
export interface Inspection {
  /** The resources of the user. @throws LabError if the node does not answer */
  readonly resources: (node: Reader) => Promise<readonly Resource[]>;
  /** Settings that may work in a lab and fail in real life, a sentence each. */
  readonly risks?: (node: Reader) => Promise<readonly string[]>;
  /** Whether the cluster has nothing left to start, stop or fence. Missing if it does not tell. */
  readonly isIdle?: (node: Reader) => Promise<boolean>;
  /** Has the cluster stop a resource on all guests, so that lab can call its agents. */
  readonly holdBack?: (resource: Resource) => Undoable;
}
