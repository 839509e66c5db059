import type { ConfigError } from '../../config/config-errors.ts';
import type { DoctorCheck } from '../checks/check.ts';
import type { OomKillReader } from '../checks/memory.ts';
import type { Change, CommandChange } from '../../model/change.ts';
import type { Argv, HostName, HostReader } from '../../model/host.ts';
import type { SnapshotDriver } from '../../model/snapshots.ts';
import type { HostReaders, WaitPolicy, Task } from '../../model/step.ts';
import type { Guest, Image, Lab, LabHost, LabOnHost, Network } from '../../config/lab.ts';
import type { LabConfig } from '../../config/schema/index.ts';
import type { SystemDriver } from '../systems/system-driver.ts';
import type { OfflineGuestDisk } from '../../steps/guest-disk.ts';
import type { PackageSpec } from '../../steps/package-names.ts';
import type { BootReport } from '../checks/addresses.ts';
import type { DomainEditOptions } from '../../formats/domain-file.ts';
import type { buildGuestHardware } from './hardware.ts';
import type { Hint } from '../../model/hint.ts';
import type { GuestCapabilities } from '../../config/guest-capabilities.ts';
import type { Mount } from '../../config/guest-content.ts';

/** How QEMU runs guest CPUs: with KVM, or with much slower software emulation. */
export type Accelerator = 'kvm' | 'emulation';

export type DomainAction =
  'start' | 'pause' | 'resume' | 'dompmwakeup' | 'shutdown' | 'destroy' | 'undefine' | 'console';

export interface GuestStopOptions {
  /**
   * Whether to power off a guest that does not shut down promptly. By default, the step fails after a long wait.
   */
  readonly mayPowerOff?: boolean;
  /** Stops the domain only if it is still unmanaged, subject to approval. By default, such a domain is rejected. */
  readonly toAdopt?: boolean;
}

/** A lab.yaml key that a hypervisor does not support. */
export interface UnsupportedSetting {
  readonly path: readonly string[];
  /** The user-facing explanation. */
  readonly reason: string;
}

/** Creates and runs guests on a host. */
export interface HypervisorDriver {
  /** Returns the host's defaults: its name, directories and SSH key type. */
  host(lab: { readonly name: string; readonly image: { readonly path: string } }): LabHost;
  readonly guestCapabilities: GuestCapabilities;
  /**
   * What lab creates if the machine cannot run this hypervisor directly: a sandbox host (`host`) or a VM inside
   * one (`vm`). Omitted if neither works.
   */
  readonly sandbox?: 'host' | 'vm';
  /** Finds the first lab.yaml key that this hypervisor does not support. Omitted if it supports all of them. */
  findUnsupported?(config: LabConfig): UnsupportedSetting | undefined;
  /** Finds the errors in lab.yaml that stop only `lab up`, so that a partly built lab can still be destroyed. */
  findBuildErrors?(lab: Lab): readonly ConfigError[];
  /**
   * Runs before every command on a host that lab did not create.
   * @throws LabError if lab must not touch the host
   */
  readonly assertHost?: (host: HostReader) => Promise<void>;
  /**
   * Runs before every read-only command on a user's host.
   * @throws LabError if reading would start a daemon
   */
  readonly assertReadable?: (host: HostReader) => Promise<void>;
  /**
   * Checks that the host can run guests with this hypervisor.
   * @param canUseContainers - whether to suggest containers if it cannot
   */
  ensureHostReady(on: HostName, canUseContainers: boolean): Task;
  /** Lists the required host packages by their Debian names (steps/package-names.ts). */
  packages(lab: Lab): readonly string[];
  /** Installs packages on the host, or reports which are missing. */
  ensurePackages(title: string, names: readonly PackageSpec[], lab: LabOnHost): Task;
  /** Reads the host memory available to guests, in MiB. Returns NaN if it cannot be determined yet. */
  freeMemory(host: HostReader): Promise<number>;
  /** Reads how many more MiB the host can release if free memory runs out. Omitted if the host never shrinks. */
  readonly spareMemory?: (host: HostReader) => Promise<number>;
  /** Reads a running guest's boot progress without logging in. Omitted if only the console shows it. */
  readonly bootReport?: (host: HostReader, guest: Guest) => Promise<BootReport>;
  /** Omitted if each guest has its own kernel, which counts its OOM kills. */
  readonly hasOomKill?: OomKillReader;
  /** Returns the host and guest checks for `lab doctor`, in causal order. */
  checks(lab: LabOnHost): readonly DoctorCheck[];
  /** Creates a network's bridge (see `isBridgeManaged`). Omitted if the host must provide one. */
  ensureBridge?(lab: LabOnHost, network: Network): Task;
  /** Returns the changes that remove lab's bridges. Omitted if the driver creates none on a user's host. */
  readonly planBridgeRemoval?: (host: HostReader, lab: Lab) => Promise<readonly Change[]>;
  /** Returns the changes that remove the bridges which lab created for networks that are no longer in lab.yaml. */
  readonly planFormerBridgeRemoval?: (host: HostReader, lab: Lab) => Promise<readonly Change[]>;

  // Guest images

  /** The kernel modules that a guest needs for its disks and NIC. Empty for containers, which have no kernel. */
  readonly modules: readonly string[];
  /** Provides access to a stopped guest's files. Omitted if they are in its disk image. */
  getGuestDisk?(guest: Guest): OfflineGuestDisk;
  /** Options that make the host's cp(1) create a cheap, sparse copy. */
  readonly sparseOptions: readonly string[];
  /** Lists the files in an image that the host needs to boot guests, each with the path of its host copy. */
  readonly bootFiles?: (image: Image) => readonly (readonly [string, string])[];
  /** Renders the base image's domain config file, for cases where no installer wrote one. */
  defaultDomainFile(readers: HostReaders, machine: Pick<Lab, 'image' | 'network'>): Promise<string>;
  /**
   * Applies a guest's values to a domain config file and preserves everything else. If the name changes, the result
   * describes a clone, so values that must be unique to one domain are not carried over.
   * @throws InvalidInputError
   */
  editDomain(
    text: string,
    hardware: ReturnType<typeof buildGuestHardware>,
    options: Omit<DomainEditOptions, 'notes'>,
  ): string;

  // Guests

  readonly argv: (verb: DomainAction, guest: Pick<Guest, 'name' | 'domainFile'>) => Argv;
  /** Reads a domain's state, such as running, paused, saved or shut off. Undefined if there is no such domain. */
  readonly readState: (host: HostReader, guest: Pick<Guest, 'name'>) => Promise<string | undefined>;
  /** Reads the lab name from the domain's ownership marker. */
  readonly readOwner: (host: HostReader, guest: Pick<Guest, 'name' | 'domainFile'>) => Promise<string | undefined>;
  /** Whether the guest is running, according to its host. */
  readonly isRunning: (readers: Pick<HostReaders, 'on'>, guest: Pick<Guest, 'name' | 'host'>) => Promise<boolean>;
  /**
   * Whether the guest's disk is safe to write to: according to its host, the guest is fully shut off
   * (`isDomainShutOff`) and no other domain is using the disk.
   */
  isOff(readers: Pick<HostReaders, 'on'>, lab: Lab, guest: Guest): Promise<boolean>;
  /** Reads the guest's domain ID, which changes on every start. Returns undefined if the guest is off. */
  domainId(host: HostReader, guest: Guest): Promise<string | undefined>;
  /**
   * Reads the hardware that a running guest was started with, such as `memory=512M vcpus=1` (hardware.ts). Returns
   * undefined if it was not recorded.
   */
  readRunningHardware(host: HostReader, guest: Pick<Guest, 'name'>): Promise<string | undefined>;
  /** Maps each file to the domains outside this lab that use it. Omitted if the driver cannot determine this. */
  readOtherDomainsUsing?(
    host: HostReader,
    lab: Lab,
    paths: readonly string[],
  ): Promise<ReadonlyMap<string, readonly string[]>>;
  /** Reads each running domain's host-side interfaces, by domain name. */
  readNics(host: HostReader): Promise<ReadonlyMap<string, readonly string[]>>;
  /** Reads the guests' accelerator, or undefined if none is defined. Omitted if the hypervisor offers no choice. */
  accelerator?(host: HostReader, lab: Lab): Promise<Accelerator | undefined>;
  /** Explains why `accelerator` returned `emulation`, as it does if any guest is emulated, and how to get KVM. */
  readEmulationReason?(readers: HostReaders, lab: LabOnHost): Promise<Hint>;
  /** Checks that no other domain on the host uses one of this lab's names, UUIDs or MAC addresses. */
  requireNoConflicts(lab: LabOnHost): Task;
  /** Returns the changes that mount local directories in a running guest. Omitted if guests only receive copies. */
  readonly planMounts?: (readers: HostReaders, guest: Guest, mounts: readonly Mount[]) => Promise<readonly Change[]>;
  /**
   * Boots the guest and waits for it to respond.
   * @param start - the command that starts the guest if it is off
   */
  boot(lab: Lab, guest: Guest, system: SystemDriver, start: CommandChange): Task;
  /** Shuts the guest down without logging in. */
  stop(lab: Lab, guest: Pick<Guest, 'name' | 'host' | 'domainFile'>, options?: GuestStopOptions): Task;
  /**
   * Returns the changes that power off and remove all domains with this lab's ownership marker, including guests
   * that are no longer in lab.yaml. Adopted domains revert to their original definitions.
   * @param only - restricts the removal to this guest
   */
  planDomainRemoval(host: HostReader, lab: Lab, only?: Pick<Guest, 'name'>): Promise<readonly Change[]>;
  /** Set if `lab destroy` should recheck the host when a change from `planDomainRemoval` fails. */
  readonly removalWaitPolicy?: WaitPolicy;
  /** Saves and restores all guests. Omitted if the hypervisor cannot capture memory and disks consistently. */
  snapshots?(lab: Lab): SnapshotDriver;
  /** Migrates a running guest and its definition to a host that shares its image. Omitted if unsupported. */
  readonly migrate?: (lab: Lab, guest: Guest, to: LabHost, accelerator: Accelerator | undefined) => Change;
}

/**
 * Whether a guest is fully shut off. In any other state, its memory may hold unwritten filesystem data, so its disk
 * may be inconsistent.
 */
export const isDomainShutOff = (state: string | undefined): boolean => state === undefined || state === 'shut off';

/** The state while `xl create` is building a domain. */
export const beingCreatedState = 'being created';

/** The state after `virsh save` or xendomains has saved a guest. Starting it would not restore its memory. */
export const savedToFileState = 'saved to a file';

/**
 * Whether a guest in this state has no running process. `saved` means that libvirt has stored its memory and will
 * restore it on the next start.
 */
export const isDomainStopped = (state: string | undefined): boolean =>
  isDomainShutOff(state) || state === 'saved' || state === savedToFileState;

/** Whether a guest in this state is running or paused. */
export const isDomainAlive = (state: string | undefined): boolean => !isDomainStopped(state) && state !== 'crashed';
