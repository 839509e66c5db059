import type { DiscoveredLabState } from '../config/resolve-lab.ts';
import type { Guest, Lab, LabHost } from '../config/lab.ts';
import type { OciDigestMap } from '../config/oci.ts';
import type { FutureHostSimulator } from '../engine/plan.ts';
import type { LabError } from '../model/errors.ts';
import type { DryRunFacts } from '../model/event.ts';
import type { Argv, HostName, HostPool } from '../model/host.ts';
import type { Chapter } from '../model/step.ts';
import type { ApprovalOptions, LabContext, OpenContextOptions } from './context.ts';
import type { LabListing } from './list.ts';
import type { LabRegistryEntry, MachineRegistryEntry } from './registry.ts';
import type { HostAccessOptions, ResolvedSession, Session } from './session.ts';
import { type Advice, type Hint } from '../model/hint.ts';

/*
 * A place is where a lab's hosts come from. It owns everything that differs between the user's own hosts, the sandbox
 * and the simulator, so that no other code has to ask which one it has. The places are in src/places/, whose
 * `createExistingHostsPlace` implements all of `Place` for hosts that lab does not create.
 */

/** An entry in the list of places, which only the entry points import (places/index.ts). */
export interface PlaceEntry {
  /** The kinds of `HostLocation` that the place may serve or, for a directory, its scheme. */
  readonly locations: readonly string[];
  readonly load: () => Promise<PlaceProvider>;
}

export interface PlaceProvider {
  /**
   * Discovers what must be known to resolve the lab, such as the hypervisor and the host count.
   * @param entry - the registry entry from the last `lab up` at this location
   * @returns undefined to leave the hosts to the next place in the list
   * @throws LabError if the hosts cannot be used
   */
  discover(lab: Lab, session: ResolvedSession, entry: LabRegistryEntry | undefined): Promise<Discovery | undefined>;
  /** @throws InvalidInputError if the place does not support the lab */
  open(lab: Lab, session: ResolvedSession, discovery: Discovery, options: OpenContextOptions): Place | Promise<Place>;
  /**
   * Finds the user's labs in this place, without prompting.
   * @param servers - additional servers to query
   */
  listLabs?(
    access: HostAccessOptions,
    deadline: AbortSignal,
    servers: readonly MachineRegistryEntry[],
  ): Promise<LabListing>;
}

/** Maps each unreachable host to its error. */
export type UnreachableHosts = ReadonlyMap<HostName, LabError>;

export interface Discovery extends DiscoveredLabState {
  readonly unreachableHosts: UnreachableHosts;
  /** Whether the hosts were already built for `hypervisor`, so that it can no longer be changed. */
  readonly isHypervisorFixed?: boolean;
}

/** The connections to a lab's hosts. */
export interface LabConnections {
  readonly hosts: HostPool;
  /** Makes the guests reachable through `hosts`. Their addresses are not known until the hosts have been read. */
  readonly setGuests: (guests: readonly Pick<Guest, 'name' | 'address' | 'disk'>[]) => void;
}

/** One lab's place, with open connections. */
export interface Place extends LabConnections {
  readonly capabilities: Capabilities;
  /** The machines that run the guests. They exist even if the hosts do not, so they keep the next two files. */
  readonly machines: readonly [HostName, ...HostName[]];
  readonly lockPath: string;
  readonly creatorPath: string;
  /** Returns the factor by which timeouts are multiplied (engine/engine-options.ts). */
  readonly timeoutScale: () => Promise<number>;
  /** The minimum polling interval, in milliseconds. */
  readonly pause: number;

  // Opening the lab (open.ts).

  /**
   * Asks for any approval that lab needs before it first writes to the machines. A dry run only shows the question.
   * @throws DeclinedError, InvalidInputError
   */
  approveWrites(options: ApprovalOptions): Promise<void>;
  /** @throws LabError if the hosts are off, and the machine cannot start them */
  assertHostsCanStart(session: Session): Promise<void>;
  /** Finds the hosts that `lab up` would have to start. May return none if the command has no use for them. */
  findPoweredOffHosts(options: OpenContextOptions): Promise<UnreachableHosts>;
  /**
   * Precedes the first query of the hypervisor.
   * @returns the digests that the lab's OCI images had when they were last pulled
   * @throws LabError if the hosts are not usable
   */
  inspectHosts(reachable: readonly LabHost[], options: OpenContextOptions): Promise<OciDigestMap>;
  /** @throws LabError if the machine's limits are too low for whatever has yet to start */
  assertWithinLimits(lab: Lab): Promise<void>;

  // Building the lab.

  /** Builds the chapters that create and start the hosts. They precede the cookbook's. */
  buildHostChapters(lab: Lab): readonly Chapter[];
  /**
   * Does the place's own work before the first step, such as pulling images.
   * @returns the context, with its lab pinned to the images
   */
  prepare(context: LabContext, options: ApprovalOptions): Promise<LabContext>;
  /** Resolves the lab's OCI images to their current digests. */
  resolveImageDigests(context: LabContext): Promise<OciDigestMap>;
  /**
   * Records where the lab is, so that later commands find it.
   * @throws InvalidInputError if the lab belongs to someone else
   */
  register(context: LabContext): Promise<void>;
  /** Lets a dry run plan the changes to hosts that do not exist yet. */
  simulateNewHosts(lab: Lab): Promise<FutureHostSimulator | undefined>;
  /** What a dry run reports about the place. */
  readonly dryRunFacts: Pick<DryRunFacts, 'sandbox'>;

  // Its state.

  /** Whether the hosts themselves do not exist. */
  isAbsent(): Promise<boolean>;
  /** Whether `lab up` has never run on hosts that exist without it. They may still have hand-made guests. */
  isUnprovisioned(): Promise<boolean>;
  /** Whether hosts that cannot be reached are known to have been built. */
  hasBuiltHosts(): Promise<boolean>;
  /** Lists the hosts that are known to be off. An unreachable host may still be running. */
  readStoppedHosts(): Promise<readonly HostName[]>;
  /** Reads why each stopped host has exited. Any lines after the first are a hint. */
  readExitReasons(): Promise<ReadonlyMap<HostName, Hint>>;
  /** Says how to reach another user's lab of the same name, if there is one. */
  findOtherOwnerHint(): Promise<Hint | undefined>;
  /** Reads the place's own logs for a report, by filename. */
  readLogs(): Promise<ReadonlyMap<string, string>>;
  /** Returns the error to report in place of `error`. */
  explainError(error: unknown): Promise<unknown>;

  // Using and removing it.

  /** Returns the lab whose guests a snapshot captures: `lab` itself, or an outer lab whose guest contains it. */
  getSnapshotTarget(lab: Lab): Lab;
  /**
   * Returns the ProxyCommand (ssh_config(5)) for reaching the guests through a host.
   * @param directory - a local directory for any files that the command needs
   * @returns undefined if this machine is the host
   */
  buildProxyCommand(host: LabHost, directory: string): Promise<string | undefined>;
  /**
   * Deletes the lab, and the local records of it.
   * @throws any error from `runChapters`
   */
  remove(context: LabContext, options: RemovalOptions): Promise<void>;
}

export interface RemovalOptions extends ApprovalOptions {
  /** The command that the user ran. */
  readonly command: Advice;
  /** The heading for the list of what will be deleted. */
  readonly destructionHeading: string;
}

/** What only some places can do. */
export interface Capabilities {
  /** Whether the guests have a shell, logs and a network, and run the user's programs. */
  readonly hasRealGuests: boolean;
  /**
   * Gives local programs direct access to every address in the lab.
   * @param hostsPath - the file that replaces /etc/hosts
   * @returns undefined if that is not possible at the moment
   */
  readonly joinNetwork?: (context: LabContext, hostsPath: string) => Promise<NetworkAccess | undefined>;
  readonly workers?: WorkerSupport;
  /** Returns the command that cuts a host's power, and the machine to run it on. */
  readonly cutHostPower?: (host: HostName) => { readonly on: HostName; readonly argv: Argv };
}

export interface NetworkAccess {
  /**
   * Wraps a command so that it can reach the guests.
   * @throws LabError if the access has been lost, since the command's failure would be blamed on the cluster
   */
  readonly wrap: (argv: Argv) => Argv;
  /** Set if the access depends on a connection of this process. */
  readonly tunnel?: {
    /** @throws LabError if the access has been lost */
    readonly assertOpen: () => void;
    readonly close: () => void;
    /** Wraps a command so that it opens a connection of its own. */
    readonly wrapStandalone: (argv: Argv) => Promise<Argv>;
  };
}

/** Runs further copies of the lab on this machine (experiment/run/worker-clusters.ts). */
export interface WorkerSupport {
  /** Returns the memory that each copy needs, in MiB. */
  readonly getMemoryMiB: () => number;
  /** Says where the copy with this name belongs, without creating it. */
  readonly locate: (name: string) => WorkerLocation;
  /** Set if a running lab can be copied. */
  readonly cloning?: {
    /**
     * Copies the hosts and one of the lab's snapshots, including any manually edited files.
     * @throws CommandFailedError
     */
    readonly clone: (worker: WorkerLocation, snapshot: string) => Promise<void>;
    /** Counts the copies that fit on the disk and within the kernel's limits, up to `desired`. */
    readonly countClonesThatFit: (snapshot: string, desired: number) => Promise<number>;
    /** Returns the local path of the `cpu.pressure` file that covers this copy alone, while it is running. */
    readonly locateCpuPressure: () => Promise<string | undefined>;
  };
}

export interface WorkerLocation {
  /** The XDG_STATE_HOME that selects the copy. */
  readonly stateHome: string;
  /** The directory that exists as long as the copy does. */
  readonly directory: string;
  /** Kills the copy, even after lab has exited. */
  readonly killArgv: Argv;
}
