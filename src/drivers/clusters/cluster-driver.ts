import type { DoctorCheck } from '../checks/check.ts';
import type { FenceAgent } from '../fencing/fencing-driver.ts';
import type { Argv, HostReader } from '../../model/host.ts';
import type { HostReaders } from '../../model/step.ts';
import type { ConfigError } from '../../config/config-errors.ts';
import type { LabSpec } from '../../config/schema/index.ts';
import type { Guest, Lab, LabOnHost } from '../../config/lab.ts';
import type { NodesOnlyLab } from '../../config/nodes.ts';
import type { DeferredFileEdit } from '../../steps/adopted-files.ts';
import type { GuestFileSpec } from '../../steps/guest-files.ts';
import type { DebianImageSpec } from '../../steps/images/debian-image.ts';
import type { UnmetRequirement } from '../../steps/task.ts';
import type { HypervisorDriver } from '../hypervisors/hypervisor-driver.ts';
import type { RequiredProgram } from '../systems/system-driver.ts';
import type { BasicChange } from '../../model/change.ts';
import type { ClusterProblem } from './problems.ts';
import type { ClusterView, ServiceNodeHealth } from './view.ts';
import type { ServicesByPackage } from '../../config/guest-content.ts';

/** The part of a hypervisor driver that reports whether a guest is running. */
export type GuestPowerReader = Pick<HypervisorDriver, 'isRunning'>;

/** A service that elects its own leader, without Pacemaker. No guest knows its full state, so all are queried. */
export interface SelfManagedService {
  /** The resource name, taken from the first unit. */
  readonly name: string;
  readonly units: readonly string[];
  /**
   * Reads a guest's health. Returns within seconds, even if the guest is unresponsive.
   * @throws InterruptedError
   */
  readonly health: (on: HostReaders['on'], guest: Guest) => Promise<ServiceNodeHealth>;
  /** Reads the service's state as a single promotable resource, which is quorate if it has exactly one leader. */
  readonly view: (on: HostReaders['on']) => Promise<ClusterView>;
}

/** A node that the user's fence devices would not fence. */
export interface UnfenceableNode {
  readonly node: string;
  readonly message: string;
  /** For example, `remove target-role=Stopped from ipmi-node2`. */
  readonly fix?: string;
}

/** How a lab's cluster differs from the user's configuration. */
export interface ClusterConfigDifferences {
  /** One message for each thing that lab added or replaced. */
  readonly changes: readonly string[];
  /** At most one entry per node. Nodes with a common cause may have the same message. */
  readonly fencingGaps: readonly UnfenceableNode[];
}

/** Read-only queries against a running cluster, whether lab or the user created it. */
export interface ClusterReader {
  /** Reads one guest's view of the cluster. Returns undefined if the guest is not running the cluster stack. */
  readonly view: (guest: HostReader) => Promise<ClusterView | undefined>;
  /** Set if lab.yaml defines a service that does not use Pacemaker. In that case `view` finds no cluster. */
  readonly service?: SelfManagedService;
  /** Set if `view` reports only membership and quorum, and neither resources nor fenced nodes. */
  readonly isMembershipOnly?: true;
  /** The IDs of the resources that lab creates for the shared disk. */
  readonly storageIds?: readonly string[];
  /** Whether the cluster has nothing left to start, stop or fence. Omitted if the stack does not report this. */
  readonly isIdle?: (guest: HostReader) => Promise<boolean>;
  /** Waits until `isIdle` holds. */
  readonly waitForIdleChange?: BasicChange;
  /**
   * Lists the problems that `view` does not show, as seen from `readers.host`. See drivers/cluster-health.ts.
   * @param agents - the agents used by lab's fence devices
   * @param members - the nodes that may be queried
   */
  readProblems?(
    readers: HostReaders,
    lab: NodesOnlyLab,
    agents: readonly FenceAgent[],
    members: readonly string[],
  ): Promise<readonly ClusterProblem[]>;
  /**
   * Compares the running cluster with `cluster.resources`.
   * @param agents - the agents used by lab's fence devices
   */
  differences?(
    readers: HostReaders,
    lab: NodesOnlyLab,
    agents: readonly FenceAgent[],
  ): Promise<ClusterConfigDifferences>;
  /** Whether a guest's configuration lists it as a node. The cluster does not have to be running. */
  readonly isNode?: (reader: HostReader, guest: Guest) => Promise<boolean>;
}

/** Everything that is specific to a cluster stack. */
export interface ClusterDriver extends ClusterReader {
  /** The lab.yaml keys that only this driver supports, such as `cluster.resources`. */
  readonly configKeys?: readonly string[];
  /** Set if the default image, which is Debian, does not have this stack. */
  readonly lacksDefaultImage?: true;
  /** Returns an error for each lab.yaml setting that is incompatible with this stack. */
  rules(spec: LabSpec): readonly ConfigError[];
  /**
   * Like `rules`, but only for `lab up`, so that other commands still work on a lab that has these settings.
   * @returns warnings
   * @throws InvalidInputError
   */
  checkSettings?(lab: NodesOnlyLab): readonly string[];
  /** Lists the packages that guests need in addition to the fence agent, as named in their distribution. */
  packages(lab: Lab): readonly string[];
  /** The programs that the nodes need. */
  readonly programs?: readonly RequiredProgram[];
  /** Units that must not start at boot, so that a fenced node stays out of the cluster until it is inspected. */
  readonly offAtBoot?: readonly string[];
  /** Files to add to the base image, and commands that prepare it. */
  readonly image?: Required<Pick<DebianImageSpec, 'files' | 'hooks'>>;
  /**
   * Reads the name of the cluster that the host itself belongs to from its configuration file. A host is rejected
   * if its cluster has the same name as the lab.
   */
  readClusterName?(host: HostReader): Promise<string | undefined>;
  /** Whether the user has replaced lab's cluster with a manually configured one. */
  readonly isReplaced?: (readers: HostReaders, lab: NodesOnlyLab) => Promise<boolean>;
  /** Returns the cluster configuration files, which are identical on all guests. */
  guestFiles?(lab: NodesOnlyLab): readonly GuestFileSpec[];
  /** The files that a report holds for each node, by name, each with the command that prints it. */
  readonly reportFiles?: Readonly<Record<string, Argv>>;
  /** Returns the edits made on running nodes, so that destructive ones can be listed before a guest is adopted. */
  deferredEdits?(lab: NodesOnlyLab): readonly DeferredFileEdit[];
  /**
   * Explains why the running cluster cannot be reconfigured to match lab.yaml, or returns undefined if it can.
   * Called before any changes are applied.
   */
  checkReconfigurable?(
    readers: HostReaders,
    lab: NodesOnlyLab,
    guests: GuestPowerReader,
  ): Promise<UnmetRequirement | undefined>;
  /** Returns the cluster checks for `lab doctor`, in causal order. */
  checks(lab: LabOnHost & NodesOnlyLab, agents: readonly FenceAgent[]): readonly DoctorCheck[];
  /** Returns the seconds that lab's device for this agent waits before fencing a node. Omitted if none waits. */
  readonly fenceDelay?: (lab: NodesOnlyLab, agent: FenceAgent, node: Guest) => number;
  /** Lists the virtual IPs in a `cluster.resources` file with this content, which no new guest may get. */
  readonly listVirtualIps?: (text: string) => readonly string[];
  /** Lists the packages that guests need in order to load a `cluster.resources` file with this content. */
  readonly packagesForResources?: (text: string) => readonly string[];
  /** The services in those packages that lab does not use. They stay disabled unless the user lists the package. */
  readonly unneededServices?: ServicesByPackage;
}
