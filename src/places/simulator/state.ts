import type { DomainSettings } from './domain-xml.ts';

/**
 * Everything about the simulated machines that is not stored in their files. It is saved as DIR/state.json, so
 * renaming a member of this type, or of any type inside it, breaks existing state directories.
 */
export interface SimulatorState {
  /** Simulated Unix time in seconds. Each command takes one second. Long waits take no real time. */
  clock: number;
  lastDomainId: number;
  lastPid: number;
  readonly machines: { readonly dom0: MachineState; readonly local: MachineState };
  /** The running, paused and stopping domains, by name. */
  readonly running: Record<string, RunningDomain>;
  /** Extended attributes of dom0's files, by path (xattr(7)). */
  readonly xattrs: Record<string, Record<string, string>>;
  /** GFS2 filesystems, by their image's path on dom0. */
  readonly gfs2: Record<string, Gfs2Filesystem>;
  /** A rename in progress on dom0. Since rename(2) is atomic, the files show whether it took effect. */
  intent?: PendingRename;
  /** When the cluster configuration last changed (wall-clock time in ms). */
  configured: number;
  /** The most recent journal entries from all machines. */
  journal: JournalEntry[];
  lastEntry: number;
  /** How much memory xend has taken from a RHEL 5 dom0. Undefined on hosts that boot with memory to spare. */
  dom0ShrunkMiB?: number;
  /** The machine on which the next `service cman start` hangs. */
  hangingStart?: string;
}

export interface Gfs2Filesystem {
  readonly table: string;
  readonly journals: number;
  readonly uuid: string;
  /** GFS2's overhead, in bytes. */
  readonly used?: number;
  /** mkfs.gfs2 was killed after it wrote the superblock. */
  readonly unfinished?: true;
}

export interface PendingRename {
  readonly from: string;
  readonly to: string;
  /** Whether `from` is an image that contains a filesystem. */
  readonly withFiles: boolean;
}

export interface MachineState {
  /** Units that are active, activating or failed. */
  readonly services: Record<string, ServiceState>;
  /** Each unit's drop-ins, as systemd last loaded them. */
  readonly loaded: Record<string, string>;
}

export interface ServiceState {
  active: 'active' | 'activating' | 'failed';
  readonly pid: number;
  /** The start time on the simulated clock, in seconds. */
  readonly started: number;
  /** The wall-clock start time in ms, because even a simulated start takes a moment. */
  readonly since: number;
  /** The description and ExecStopPost command of a unit started by systemd-run(1). */
  readonly transient?: { readonly description: string; readonly undo: readonly string[] };
  /** The settings of a running fence_virtd. */
  readonly listener?: FenceListenerConfig;
  /** The settings of a running corosync. */
  ring?: CorosyncState;
  /** The settings and startup progress of a running cman. */
  cman?: CmanState;
  /** The settings of a running fence_xvmd. */
  readonly xvmd?: XvmdState;
}

/** The result of starting a daemon. */
export type DaemonStartResult =
  | { readonly is: 'running'; readonly listener?: ServiceState['listener']; readonly ring?: ServiceState['ring'] }
  | { readonly is: 'failed'; readonly lines: readonly string[] }
  /** A unit condition is not met, which systemd treats as success. */
  | { readonly is: 'skipped'; readonly why: string };

/** The state of a running cman (2.x or 3.x), including the settings that it loaded from cluster.conf. */
export interface CmanState {
  readonly cluster: string;
  /** The config_version of cluster.conf. `cman_tool version -r` changes it. */
  version: number;
  readonly twoNode: boolean;
  readonly expectedVotes: number;
  /** How many seconds fenced waits for other nodes. */
  readonly postJoinDelay: number;
  readonly nodes: readonly CmanNode[];
  /** The quorum disk. qdiskd finds it by its label. */
  readonly quorumd?: QuorumdConfig;
  /** This node's name and address. */
  readonly node: string;
  readonly address: string;
  /** Whether the node has joined the fence domain, which completes cman's startup. */
  fenceDomain: boolean;
  /** Nodes that have been members since this cman started, or that it fenced. */
  settled: readonly string[];
  /** Set once fenced has been killed. The node stays a member. */
  isFencedDead?: true;
  /** Lost nodes that it was unable to fence. */
  victims?: readonly string[];
}

export interface QuorumdConfig {
  readonly label: string;
  readonly votes: number;
}

export interface CmanNode {
  readonly name: string;
  readonly id: number;
  readonly votes: number;
  /** The domain that the node's fence device targets, if its agent is fence_xvm. */
  readonly domain?: string;
}

interface XvmdState {
  readonly argv: readonly string[];
  /** -L: runs without a cluster. Otherwise fence_xvmd responds only if dom0's cman has quorum. */
  readonly alone: boolean;
  /** -f: runs in the foreground, with its output in `log`. */
  readonly foreground: boolean;
  readonly log?: string;
  /** fence_xvmd has bound its UDP port. */
  ready: boolean;
}

/** A group{} block in fence_virt.conf(5): these addresses may fence these domains. */
export interface FenceGroup {
  readonly ips: readonly string[];
  /** The `uuid` values, which may also be domain names. */
  readonly domains: readonly string[];
}

/** The settings that fence_virtd or fence_xvmd read when it started. */
export interface FenceListenerConfig {
  readonly address: string;
  readonly port: number;
  readonly interface: string;
  /** Digest of the key's first 4096 bytes. If undefined, fence_xvmd found no key and accepts every request. */
  readonly key: string | undefined;
  /** Runs in the foreground with -d2, so it prints requests and key mismatches. */
  readonly verbose: boolean;
  /** If undefined, any client may fence any domain. */
  readonly groups?: readonly FenceGroup[];
  /** The guests configured in lab's built-in fence daemon. Other daemons query the hypervisor. */
  readonly guests?: readonly { readonly name: string; readonly uuid: string }[];
}

/** The state of a running corosync, including the settings that it loaded from corosync.conf. */
export interface CorosyncState {
  readonly cluster: string;
  /** Digest of the authkey. */
  readonly key: string;
  readonly twoNode: boolean;
  readonly autoTieBreaker: boolean;
  readonly waitForAll: boolean;
  /** This node's ID. */
  readonly id: number;
  readonly nodes: readonly { readonly id: number; readonly name: string; readonly address: string }[];
  /** Whether all nodes have been up at the same time, which satisfies wait_for_all. */
  seenAll: boolean;
}

export interface RunningDomain extends MachineState {
  readonly id: number;
  /** The program that created the domain. libvirt cannot see domains started by `xl create`. */
  readonly by: 'libvirt' | 'xl' | 'xm';
  readonly xml: string;
  /** `xml`, parsed. */
  readonly domain: DomainSettings;
  /** The disks and NICs from the domain config file that `xm create` read. */
  readonly xm?: XmDevices;
  /** For an installer: the target image, and when the installation finishes (wall-clock time in ms). */
  readonly installs?: { readonly image: string; readonly until: number };
  state: 'running' | 'paused';
  /** The shared filesystems mounted in the guest. */
  mounts?: readonly SharedMount[];
  /** A mount failed because no journal was free. It stays failed until crm_resource --cleanup. */
  mountFailed?: boolean;
  /** When the domain started booting (wall-clock time in ms). */
  since: number;
  /** When a shutdown was requested (wall-clock time in ms). */
  stopping?: number;
}

export interface SharedMount {
  readonly image: string;
  readonly at: string;
  /** Set if an init script mounted the filesystem: the device, fstab options and journal number. */
  readonly gfs2?: { readonly device: string; readonly options: string; readonly journal: number };
}

export interface XmDevices {
  readonly disks: readonly {
    readonly uname: string;
    readonly path: string;
    readonly dev: string;
    readonly mode: string;
  }[];
  readonly nics: readonly { readonly mac: string; readonly bridge: string }[];
}

export interface JournalEntry {
  readonly n: number;
  readonly host: string;
  readonly unit: string;
  /** Simulated time (s). */
  readonly at: number;
  /** The program and its PID, e.g. `stdbuf[2040]`. */
  readonly from: string;
  readonly text: string;
}

export function createInitialState(clock: number): SimulatorState {
  return {
    clock,
    lastDomainId: 0,
    lastPid: 1500,
    machines: { dom0: { services: {}, loaded: {} }, local: { services: {}, loaded: {} } },
    running: {},
    xattrs: {},
    gfs2: {},
    configured: 0,
    journal: [],
    lastEntry: 0,
  };
}
