import { dirname } from 'node:path/posix';
import { listRequiredHostPackages } from '../../../recipes/0-prerequisites.ts';
import { buildRecipeChapters } from '../../../recipes/index.ts';
import { hasContainerGuests, type Image, listLabImages, type Lab, type SandboxMachine } from '../../config/lab.ts';
import { toInvalidInputError } from '../../config/config-errors.ts';
import { parseYamlSource } from '../../config/yaml-source.ts';
import { getDrivers, getGuestImageSpec, getDefaultHypervisorName } from '../../drivers/index.ts';
import { parseLab } from '../../labs/parse-lab.ts';
import type { FutureHostSimulator } from '../../engine/plan.ts';
import type { HostChannel } from '../../hosts/channel.ts';
import { HostConnectionPool, type ChannelOpener } from '../../hosts/connection-pool.ts';
import { wrapArgvWithWorkLock } from '../../hosts/work-lock.ts';
import {
  buildExecProxyCommand,
  openSshChannel,
  buildJumpProxyCommand,
  getSharedConnectionName,
} from '../../hosts/ssh.ts';
import { getLabFilePath } from '../../labs/find-lab.ts';
import { readSandboxHypervisor } from './machine-connection.ts';
import { formatDestroyCommand, type LabRegistryEntry } from '../../labs/registry.ts';
import { getSshLogin, parseHostLocation, formatHostLocation } from '../../labs/host-location.ts';
import { assertDefined } from '../../util/assert-defined.ts';
import { type InvalidInputError, invalidInput, FileReadError, LabError } from '../../model/errors.ts';
import type { FileReader, Host, HostName, HostReader, FileStat } from '../../model/host.ts';
import type { Chapter } from '../../model/step.ts';
import type { GuestImageSpec } from './host/images.ts';
import {
  readSandboxHostCount,
  listSandboxHosts,
  type SandboxPaths,
  getSandboxPaths,
  isSandboxPartlyDeleted,
} from './host/paths.ts';
import { openSandboxChannel, buildSandboxSshProxy } from './host/channel.ts';
import { sandboxChapter } from './host/steps.ts';
import { getXenVmMemoryMiB } from './dom0/domain.ts';
import { readDom0SshTarget } from './dom0/steps.ts';
import { readRemoteMachine, getLocalMachine, applyDirectoryOverride } from './machines.ts';
import { findOtherUserSandboxHint } from './running-sandboxes.ts';
import { imageMarkerPath } from '../../steps/images/install-image.ts';
import { getDebianPackageName } from '../../steps/package-names.ts';
import { assertDirectoryTrusted } from './directory.ts';
import { type ResolvedSession, appendLabSelectionFlags, type Session } from '../../labs/session.ts';
import { createLabConnections, type HostProvider } from '../../labs/place.ts';
import { typicalRootfsBytes } from '../../steps/images/debian-image.ts';

/**
 * Provides the hosts that lab creates itself. Normally each is a sandbox host with its own namespaces. With Xen,
 * the lab's host is a dom0 in a VM that runs on the only sandbox host.
 */
export const sandboxHostProvider: HostProvider = {
  async find(lab, session, entry) {
    assertSameDirectory(lab, session, entry);
    const login = getMachineLogin(lab);
    const hosts = new HostConnectionPool({ hosts: createMachineOpeners(login, session) }, session.observe);
    try {
      const host = hosts.host(login?.destination ?? 'local');
      const defaultMachine = login
        ? await readRemoteMachine(host, hosts.host('local'), login)
        : getLocalMachine(session.env);
      const machine = applyDirectoryOverride(defaultMachine, lab.directory);
      const sandboxHost = getSandboxPaths(lab.name, machine);
      const readState = async () => {
        await assertDirectoryTrusted({ session, lab, hosts }, machine);
        return Promise.all([
          readSandboxHypervisor(host, sandboxHost),
          readSandboxHostCount(host, sandboxHost),
          isSandboxPartlyDeleted(host, sandboxHost),
        ]);
      };
      const [existingHypervisor, count, isRemnant] = await readState().catch(async (error: unknown) => {
        // After `sudo` with the same XDG_STATE_HOME, the files belong to root.
        const otherOwnerHint =
          error instanceof FileReadError ? await findOtherUserSandboxHint(host, sandboxHost) : undefined;
        throw otherOwnerHint === undefined
          ? error
          : new LabError(`cannot access the lab: ${sandboxHost.state} belongs to another user`, otherOwnerHint);
      });
      const { lastHypervisor = getDefaultHypervisorName(false) } = session.chosen;
      // The hypervisor cannot be inferred from a partially deleted lab.
      if (isRemnant) return { machine, hosts: count, hypervisor: lastHypervisor, unreachableHosts: new Map() };
      // If a run stopped before copying the images, the sandbox can still use KVM or Xen, but not container layers.
      const isHypervisorFixed = existingHypervisor !== undefined || (count !== undefined && hasContainerGuests(lab));
      const hypervisor = existingHypervisor ?? (isHypervisorFixed ? getDefaultHypervisorName(false) : lastHypervisor);
      return {
        machine,
        hosts: resolveHostCount(lab, session, count),
        hypervisor,
        isHypervisorFixed,
        unreachableHosts: new Map(),
      };
    } finally {
      await hosts.close();
    }
  },
  open(lab, session) {
    const outer = getOuterSandboxLab(lab);
    const sandboxHosts = listSandboxHosts(outer);
    const { name: machine, login } = sandboxHosts[0].machine;
    const hosts = createMachineOpeners(login, session);
    for (const sandboxHost of sandboxHosts)
      hosts.set(sandboxHost.name, async (all) => openSandboxChannel(all.host(machine), sandboxHost));
    const { name } = lab.firstHost;
    // With Xen, the lab's host is the dom0 inside the only sandbox host.
    if (outer !== lab) hosts.set(name, async (all) => openDom0Channel(all.host(machine), sandboxHosts[0], name));
    return createLabConnections({ hosts, machine }, lab, session);
  },
  async buildProxyCommand(lab, host, local, filter) {
    const sandboxHosts = listSandboxHosts(lab);
    const sandboxHost = sandboxHosts[lab.hosts.indexOf(host)] ?? sandboxHosts[0];
    if (getOuterSandboxLab(lab) !== lab) return buildJumpProxyCommand(await readDom0SshTarget(local, sandboxHost));
    const { login } = sandboxHost.machine;
    return login
      ? buildExecProxyCommand(login, buildSandboxSshProxy(sandboxHost), filter)
      : buildSandboxSshProxy(sandboxHost);
  },
};

/** Builds the chapter that creates the sandbox, followed by the cookbook's chapters. */
export function buildSandboxedLabChapters(lab: Lab): readonly Chapter[] {
  const outer = getOuterSandboxLab(lab);
  const guestImages = listGuestImages(lab);
  const dom0 = outer === lab ? undefined : { lab, packages: listRequiredHostPackages(lab).map(getDebianPackageName) };
  const chapter = sandboxChapter({
    lab: outer,
    hostPackages: listRequiredHostPackages(outer).map(getDebianPackageName),
    guestImages,
    dom0,
  });
  return [chapter, ...buildRecipeChapters(lab, chapter.steps)];
}

/**
 * Combines an image with its OS definition. The user's packages normally form a separate layer, but are included in
 * the OS image if the server cannot build images.
 */
export function resolveGuestImage(lab: Lab, image: Image): GuestImageSpec {
  if (!('suite' in image.install) || lab.machine?.buildsImages === false)
    return { image, ...getGuestImageSpec(lab, image), layer: [] };
  return { image, ...getGuestImageSpec(lab, { ...image, packages: [] }), layer: [...new Set(image.packages)].sort() };
}

/** Lists the images that a sandbox needs. For containers, these are the distinct root filesystems in use. */
function listGuestImages(lab: Lab): readonly GuestImageSpec[] {
  if (!hasContainerGuests(lab)) return listLabImages(lab).map((image) => resolveGuestImage(lab, image));
  const used = listLabImages({ ...lab, image: assertDefined(lab.guests[0], 'the first guest').image });
  const all = used.map((image) => resolveGuestImage(lab, image));
  return [...new Map(all.map((guestImage) => [guestImage.shared?.directory, guestImage])).values()];
}

/** @throws InvalidInputError if `directory` has changed since `lab up`, as the existing lab would not be found */
function assertSameDirectory(lab: Lab, session: ResolvedSession, entry: LabRegistryEntry | undefined): void {
  if (!entry?.isSandbox || entry.directory === lab.directory) return;
  const formatDirectory = (directory?: string) => directory ?? 'the default location';
  throw invalidInput(
    getLabFilePath(session.chosen),
    `cannot change the directory of the existing lab ${lab.name} ` +
      `from ${formatDirectory(entry.directory)} to ${formatDirectory(lab.directory)}`,
    `changing this setting requires recreating the lab; to destroy the lab, run: ${formatDestroyCommand(entry)}`,
  );
}

/**
 * Returns the SSH login for the machine that runs the sandbox, or undefined if it is local.
 * @throws InvalidInputError if lab.yaml lists several servers
 */
function getMachineLogin(lab: Lab): SandboxMachine['login'] {
  const where = parseHostLocation(lab.firstHost.at, lab.firstHost.name);
  const login = getSshLogin(where);
  if (lab.hosts.length > 1)
    throw invalidInput(
      'hosts',
      'a sandbox cannot span multiple servers',
      'use libvirt on each server (set "at" to qemu+ssh://root@HOST/system), ' +
        'or create several sandbox hosts on one machine by running: lab up --hosts 2',
    );
  // Hosts and guests share one namespace.
  if (lab.guests.some(({ name }) => name === login?.destination))
    throw invalidInput(
      formatHostLocation(where),
      'the server has the same name as a guest',
      'include a username, as in ssh://ada@server, or rename the guest',
    );
  return login && { ...login, at: formatHostLocation(where), shared: getSharedConnectionName(login) };
}

/** Returns the channel opener for a remote sandbox machine. Empty for this machine, which is always `local`. */
const createMachineOpeners = (login: SandboxMachine['login'], { terminal }: Session) =>
  new Map<HostName, ChannelOpener>(
    login && [[login.destination, () => openSshChannel(login, login.destination, login.shared, terminal)]],
  );

/**
 * Connects to the sandbox's dom0. Like commands on a sandbox host, its commands hold the work lock on this machine,
 * so the next run waits for any that a killed run left behind.
 */
async function openDom0Channel(local: HostReader, sandboxHost: SandboxPaths, name: HostName): Promise<HostChannel> {
  const channel = await openSshChannel(await readDom0SshTarget(local, sandboxHost), name);
  const wrap: HostChannel['wrap'] = (argv, tty, lock) => wrapArgvWithWorkLock(lock, channel.wrap(argv, tty));
  return { ...channel, wrap };
}

/**
 * Returns the host count from `--hosts` or the existing sandbox.
 * @throws InvalidInputError if the two differ
 */
function resolveHostCount({ name }: Lab, session: Session, existing: number | undefined): number {
  const { hosts } = session;
  if (existing === undefined || hosts === undefined || hosts === existing) return hosts ?? existing ?? 1;
  const existingCount = existing === 1 ? 'one host' : `${existing} hosts`;
  throw invalidInput(
    '--hosts',
    `cannot change the number of hosts to ${hosts} because the lab ${name} was created with ${existingCount}`,
    formatRecreateHint(session),
  );
}

/**
 * Creates the error for a lab that already exists with a different hypervisor.
 * @param lab - the lab as currently requested
 */
export function createHypervisorMismatchError(lab: Lab, existing: string, session: ResolvedSession): InvalidInputError {
  const message = `cannot switch the existing lab ${lab.name} from "${existing}" to "${lab.hypervisor}"`;
  const hint = formatRecreateHint(session);
  if (session.hypervisor) return invalidInput('--hypervisor', message, hint);
  return toInvalidInputError(parseYamlSource(lab.source, getLabFilePath(session.chosen)), [
    { path: ['hypervisor'], message, hint },
  ]);
}

const formatRecreateHint = ({ file, name, host }: Session) =>
  'changing this setting requires recreating the lab; ' +
  `to destroy the lab, run: ${appendLabSelectionFlags('lab destroy', { file, name, host })}`;

/**
 * Returns the lab that runs directly on the sandbox hosts. With Xen, this is an outer KVM lab whose only guest is
 * the dom0. Otherwise it is `lab` itself.
 */
export function getOuterSandboxLab(lab: Lab): Lab {
  if (getDrivers(lab).hypervisor.sandbox !== 'vm') return lab;
  const text = `name: "${lab.name}"
hypervisor: kvm
guests: { xen: { vcpus: 2 } }
disks: { guests: { size: 200G } }
network: { internet: false }
cluster: { stack: none }
`;
  const outer = parseLab(text, 'the lab of dom0');
  // Set the name and memory after parsing because lab.yaml validation would reject them.
  const guests = outer.guests.map((guest) => ({
    ...guest,
    name: lab.firstHost.name,
    memoryMiB: getXenVmMemoryMiB(lab),
  }));
  // List the dom0 in `existing` because kvm/snapshots.ts rejects a lab with a missing guest.
  return { ...outer, guests, machine: lab.machine, archive: lab.archive, existing: [lab.firstHost.name] };
}

/** What a fresh host prints for the commands whose silence would be an error. */
const freshHostOutput: Readonly<Record<string, string>> = {
  'xl list': 'Name  ID  Mem  VCPUs  State  Time(s)\n',
  'xl list -l': '[]\n',
};

/** Simulates freshly booted sandbox hosts so that a dry run can plan the changes to them. */
export function simulateFreshSandbox(lab: Lab, hasKvm: boolean): FutureHostSimulator {
  // virt-install images and the containers' empty images are created only after the sandbox's first boot.
  const built = (hasContainerGuests(lab) ? [] : listLabImages(lab)).filter(
    ({ install }) => install.by !== 'virtInstall',
  );
  const images = new Map(built.map(({ path, bytes }) => [path, bytes]));
  const { domainFiles } = lab.firstHost;
  const directories = ['/etc', '/etc/systemd', '/etc/systemd/system', domainFiles, dirname(lab.image.path)];
  const stat = async (path: string): Promise<FileStat | undefined> => {
    const bytes = images.get(path);
    const isKernel = path.endsWith('.kernel') || path.endsWith('/vmlinuz');
    const isKvm = path === '/dev/kvm' && hasKvm;
    const exists = bytes !== undefined || directories.includes(path) || isKernel || isKvm;
    if (!exists) return undefined;
    const kind = bytes === undefined ? 'directory' : 'file';
    return { kind, size: bytes ?? 0, allocated: typicalRootfsBytes, mode: 0o755, modified: 0 };
  };
  const readsNothing = async () => undefined;
  const emptyFiles: FileReader = { readFile: readsNothing, stat, digest: readsNothing, list: readsNothing };
  // Give each image its completion marker so that the plan does not rebuild it.
  const builtImage: FileReader = {
    ...emptyFiles,
    readFile: async (path) => (path === imageMarkerPath ? new Uint8Array() : undefined),
  };
  const sandboxHost: HostReader = {
    ...emptyFiles,
    name: lab.firstHost.name,
    disk: (image) => (images.has(image) ? builtImage : emptyFiles),
    // Every command succeeds, including the KVM probe.
    read: async (argv) => ({ argv, code: 0, stdout: freshHostOutput[argv.join(' ')] ?? '', stderr: '' }),
  };
  const sandboxHosts = { host: (name: HostName) => ({ ...sandboxHost, name }) as Host };
  return (name) => (lab.hosts.some((host) => host.name === name) ? sandboxHosts : undefined);
}
