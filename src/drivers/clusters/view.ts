/** The cluster as one guest sees it. */
export interface ClusterView {
  readonly quorate: boolean;
  /** All known nodes. Omitted if the cluster stack does not report them. */
  readonly nodes?: readonly string[];
  readonly online: readonly string[];
  /** Nodes that were put in standby with crm_standby(8) and may not run resources. */
  readonly standby?: readonly string[];
  /** Nodes that are lost or about to be fenced. */
  readonly unclean?: readonly string[];
  /** Nodes that are known to be off. Omitted if the cluster stack does not report them. */
  readonly off?: readonly string[];
  /**
   * When the cluster last fenced each node, as a timestamp that sorts as text. This still shows the fencing once the
   * node has rejoined. Omitted if the cluster stack keeps no such history.
   */
  readonly fencedAt?: Readonly<Record<string, string>>;
  /** The node that each fence device is running on, by device name. */
  readonly fencing: Readonly<Record<string, string>>;
  /**
   * The names of all fence devices, including stopped ones. Omitted if the stack does not treat them as resources.
   */
  readonly fenceDevices?: readonly string[];
  /** User settings that disable fencing or failover. */
  readonly switchedOff?: readonly DisablingSetting[];
  /** The nodes that each resource is running on. Omitted if lab does not read this stack's resources. */
  readonly runs?: ReadonlyMap<string, readonly string[]>;
  /** The nodes on which each resource is promoted. They are also in `runs`. */
  readonly promoted?: ReadonlyMap<string, readonly string[]>;
  /** The resources in each group, clone and bundle. */
  readonly groups?: ReadonlyMap<string, readonly string[]>;
  /** Resources that are stopped because they failed. */
  readonly broken?: readonly string[];
  /** The guests that resources cannot run on, or fail over to, until their failures are cleared. */
  readonly barred?: readonly BarredPlacement[];
  /** Why resources are not running: each failed operation with its reason, plus maintenance mode if enabled. */
  readonly failed?: readonly string[];
  /** Resources that the cluster leaves alone because of is-managed, maintenance mode or on-fail=block. */
  readonly unmanaged?: readonly string[];
  /** The primitives in promotable clones. */
  readonly promotable?: readonly string[];
  /**
   * For a `SelfManagedService` only: one message per problem. Empty if all nodes are healthy and have one leader.
   */
  readonly troubles?: readonly string[];
}

type FenceHistory = Pick<ClusterView, 'fencedAt'>;

/** Combines the nodes' fencing histories. Each node has its own clock, so the latest time wins. */
export function mergeFenceHistories(views: readonly (FenceHistory | undefined)[]): Readonly<Record<string, string>> {
  const entries = views.flatMap((view) => Object.entries(view?.fencedAt ?? {}));
  return Object.fromEntries(entries.toSorted(([, a], [, b]) => (a < b ? -1 : 1)));
}

/** Checks whether the cluster has fenced a node between two views. */
export const wasFencedSince = (before: FenceHistory, now: FenceHistory, node: string): boolean =>
  (now.fencedAt?.[node] ?? '') > (before.fencedAt?.[node] ?? '');

/** A cluster property or node attribute that disables fencing or failover. */
export interface DisablingSetting {
  readonly name: string;
  /** Set if only this node is affected. */
  readonly node?: string;
  readonly message: string;
  /** The name that is in effect, and the value that reverts the setting. */
  readonly revert: { readonly name: string; readonly value: string };
}

/** The result of running the `cluster.health` program on one guest. */
export interface ServiceNodeHealth {
  readonly guest: string;
  /**
   * - `unclear`: the program hung, could not be run or printed something other than a guest name.
   * - `halted`: the guest is off or paused.
   * - `silent`: the guest is running but not responding.
   */
  readonly is: 'healthy' | 'unhealthy' | 'unclear' | 'halted' | 'silent';
  /** The leader, as reported by a healthy guest. */
  readonly leader?: string;
  /** A human-readable summary, such as `e1 is following e2`. */
  readonly message: string;
}

/** A guest where a resource has failed and will not be retried. */
export interface BarredPlacement {
  readonly resource: string;
  readonly guest: string;
}

/** Explains that a resource cannot fail over to a guest. */
export const describeBarredPlacement = ({ resource, guest }: BarredPlacement): string =>
  `${resource} failed on ${guest} and can no longer run there`;

/** Lists the nodes that run a replica of another node's primary, and no primary of their own. */
export function listReplicaNodes({ runs, promoted = new Map() }: ClusterView): readonly string[] {
  const primaries = [...promoted.values()].flat();
  const instances = [...promoted].flatMap(([id, nodes]) => (nodes.length > 0 ? (runs?.get(id) ?? []) : []));
  return [...new Set(instances)].filter((node) => !primaries.includes(node));
}
