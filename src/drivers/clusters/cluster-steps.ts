import type { Readers, Step, Trial } from '../../model/step.ts';
import type { How, NamedHow, Slot } from '../../steps/step.ts';

/*
 * How a cluster driver does each step. The recipes decide the ids, the guests and the order. A driver leaves out the
 * steps that its software, or this lab, does not need.
 */

/** The steps that start a cluster. */
export interface StartSteps {
  /** Checks that a node has the cluster packages. */
  readonly packages?: How;
  /** Writes the configuration on a running node. */
  readonly configuration?: How;
  /** Makes the running cluster read its new configuration. */
  readonly version?: How;
  /** Makes one running node read its new list of nodes. */
  readonly nodeList?: How;
  /** Adds journals for new nodes to a shared disk that is mounted. */
  readonly journals?: How;
  /** Makes the quorum disk. */
  readonly quorumDisk?: How;
  /** Prepares the configuration with which `manager` starts for the first time, on one node. */
  readonly firstConfiguration?: How;
  /** Starts the service that knows the members of the cluster, on one node. */
  readonly membership: NamedHow;
  /** Waits until all nodes are members, and have quorum. */
  readonly quorum: NamedHow;
  /** Waits until the daemon that starts together with `membership` watches the quorum disk, on one node. */
  readonly watchdog?: NamedHow;
  /** Starts the daemon that votes for the quorum disk, on one node. */
  readonly quorumDaemon?: NamedHow;
  /** Waits until the quorum disk votes. */
  readonly quorumVotes?: How;
  /** Starts the service that runs the resources, on one node. */
  readonly manager?: NamedHow;
  /** Set if the cluster is too large to start `manager` on all nodes at once. */
  readonly inGroups?: GroupSteps;
  /** Waits until `manager` is online on all nodes. */
  readonly online?: How;
  /** Checks that the fencer of one node has its configuration. */
  readonly fencer?: How;
  /** Removes the nodes that are no longer in lab.yaml. */
  readonly formerNodes?: How;
  /** Configures the fencing, if `configuration` does not contain it. */
  readonly fencing?: How;
  /** Waits until the cluster can use its fence devices. */
  readonly fencingStarted?: How;
}

/** The steps that start a large cluster in groups. */
export interface GroupSteps {
  /** Waits until the first node controls the cluster. */
  readonly controller: How;
  /** Gives the nodes more time to find the controller: in the running cluster, and on a node that has not joined. */
  readonly deadtime: { readonly inCluster: How; readonly onNewNode: How };
  /** How many nodes the first group has, including the controller. */
  readonly firstSize: number;
  readonly furtherSize: number;
  /** Waits until this many nodes are online. */
  online(count: number): How;
}

/** The steps that start an existing cluster while some nodes are off. */
export interface StartWithoutSteps extends Required<Pick<StartSteps, 'membership' | 'manager' | 'online'>> {
  /** Makes the present nodes reach quorum without the others. */
  readonly quorum: How;
  /** Waits until the cluster has fenced the absent nodes. */
  readonly fenced: How;
  /** Waits until the present nodes have mounted the shared disk. */
  readonly mounted?: How;
}

/** The steps that make the shared file system. Either each node mounts it, or the cluster does. */
export interface StorageSteps {
  readonly fileSystem: How;
  /** If each node mounts the disk itself: writes its line in /etc/fstab, and mounts it. */
  readonly byNode?: { readonly fstab: How; readonly mount: How };
  /** If the cluster mounts the disk: configures its resources, and waits until all nodes have mounted it. */
  readonly byCluster?: { readonly resources: How; readonly mounted: How };
  /** Adds a journal for each node that has none. The first node must have mounted the disk. */
  readonly journals: How;
  /** Proves that all nodes share one file system. */
  readonly proof: How<Trial>;
}

/** The steps for `cluster.resources` of lab.yaml. */
export interface ResourceSteps {
  /** Applies a changed file before the nodes start, if the cluster has an earlier one and is not whole. */
  readonly corrected: How;
  /** Ends the run if a resource has a node fenced while the nodes join. */
  readonly joined: How;
  readonly apply: How;
  /** Waits until the resources run. */
  readonly started: How;
}

/** The steps that stop the cluster software on one running node. */
export interface StopSteps {
  readonly manager?: NamedHow;
  /** Tells the cluster which nodes are off, so that it need not fence them. Runs beside `manager`. */
  readonly offConfirmed?: (slot: Slot, guestsThatAreOff: (readers: Readers) => Promise<readonly string[]>) => Step;
  /** Unmounts the shared disk, if `manager` does not. */
  readonly sharedDisk?: NamedHow;
  readonly quorumDaemon?: NamedHow;
  readonly membership?: NamedHow;
}
