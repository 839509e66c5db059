import type { Lab, SandboxMachine } from '../../config/lab.ts';
import { toInvalidInputError } from '../../config/config-errors.ts';
import { getDrivers, getDefaultHypervisorName } from '../../drivers/index.ts';
import type { HostChannel } from '../../hosts/channel.ts';
import { HostConnectionPool, type ChannelOpener } from '../../hosts/connection-pool.ts';
import { wrapArgvWithWorkLock } from '../../hosts/work-lock.ts';
import { openSshChannel, getSharedConnectionName } from '../../hosts/ssh.ts';
import { getLabFilePath } from '../../labs/find-lab.ts';
import { readSandboxHypervisor } from './machine-connection.ts';
import { formatDestroyCommand, type LabRegistryEntry } from '../../labs/registry.ts';
import { getSshLogin, parseHostLocation, formatHostLocation } from '../../labs/host-location.ts';
import { type InvalidInputError, invalidInput, FileReadError, LabError } from '../../model/errors.ts';
import type { HostName, HostReader } from '../../model/host.ts';
import {
  readSandboxHostCount,
  listSandboxHosts,
  type SandboxPaths,
  getSandboxPaths,
  isSandboxPartlyDeleted,
} from './host/paths.ts';
import { openSandboxChannel } from './host/channel.ts';
import { readDom0SshTarget } from './dom0/steps.ts';
import { readRemoteMachine, getLocalMachine, applyDirectoryOverride } from './machines.ts';
import { findOtherUserSandboxHint } from './running-sandboxes.ts';
import { assertDirectoryTrusted } from './directory.ts';
import type { ResolvedSession, Session } from '../../labs/session.ts';
import { createLabConnections } from '../lab-connections.ts';
import type { Discovery, LabConnections, PlaceProvider } from '../../labs/place.ts';
import { isWithin, uplinkSubnet } from './host/routes.ts';
import { listSandboxLabs } from './list.ts';
import { getOuterSandboxLab } from './outer-lab.ts';
import { createSandboxPlace } from './place.ts';
import { advise, labCommand, labCommandWith } from '../../model/hint.ts';

/**
 * Provides the hosts that lab creates itself. Normally each is a sandbox host with its own namespaces. With Xen,
 * the lab's host is a dom0 in a VM that runs on the only sandbox host.
 */
export const sandboxProvider: PlaceProvider = {
  async discover(lab, session, entry) {
    assertSameDirectory(lab, session, entry);
    const login = getMachineLogin(lab);
    await using hosts = new HostConnectionPool({ hosts: createMachineOpeners(login, session) }, session.observe);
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
    const isHypervisorFixed =
      existingHypervisor !== undefined || (count !== undefined && !lab.guestCapabilities.hasDisks);
    const hypervisor = existingHypervisor ?? (isHypervisorFixed ? getDefaultHypervisorName(false) : lastHypervisor);
    return {
      machine,
      hosts: resolveHostCount(lab, session, count),
      hypervisor,
      isHypervisorFixed,
      unreachableHosts: new Map(),
    };
  },
  open(lab, session, discovery, { destroys = false }) {
    assertSandboxSupportsLab(lab, session, discovery, destroys);
    return createSandboxPlace(lab, session, connect(lab, session));
  },
  listLabs: listSandboxLabs,
};

function connect(lab: Lab, session: Session): LabConnections {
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
}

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
 * @param destroys - whether the lab is being destroyed, in which case it may differ from the existing sandbox
 * @throws InvalidInputError
 */
function assertSandboxSupportsLab(lab: Lab, session: ResolvedSession, discovery: Discovery, destroys: boolean): void {
  const { hypervisor = lab.hypervisor, isHypervisorFixed } = discovery;
  if (isHypervisorFixed && hypervisor !== lab.hypervisor && !destroys)
    throw createHypervisorMismatchError(lab, hypervisor, session);
  // `host`: guests run directly on a sandbox host. `vm` (Xen): their host is a VM inside the sandbox host.
  const kind = getDrivers(lab).hypervisor.sandbox;
  if (!kind)
    throw invalidInput(
      getLabFilePath(session.chosen),
      `cannot use the "${lab.toolstack}" toolstack in a sandbox; Xen sandboxes support only "xl"`,
      `use a host that has ${lab.toolstack} (--host ssh://root@HOST) or the simulator (--host simulated:DIR)`,
    );
  if (kind === 'vm' && lab.machine?.login)
    throw invalidInput(
      '--hypervisor',
      'cannot create a Xen sandbox on a remote server',
      'log in to the server and run lab there',
    );
  const clash = lab.networks.find(({ subnet }) => isWithin([uplinkSubnet], subnet));
  if (clash && kind === 'host' && !destroys)
    throw invalidInput(
      getLabFilePath(session.chosen),
      `cannot use the subnet ${clash.subnet} in a sandbox, whose uplink uses ${uplinkSubnet}`,
      'choose another subnet in lab.yaml',
    );
  if (session.hosts !== undefined && kind !== 'host')
    throw invalidInput('--hosts', 'this option requires a KVM sandbox', 'omit --host and --hypervisor');
}

/**
 * Creates the error for a lab that already exists with a different hypervisor.
 * @param lab - the lab as currently requested
 */
function createHypervisorMismatchError(lab: Lab, existing: string, session: ResolvedSession): InvalidInputError {
  const message = `cannot switch the existing lab ${lab.name} from "${existing}" to "${lab.hypervisor}"`;
  const hint = recreateHint;
  if (session.hypervisor) return invalidInput('--hypervisor', message, hint);
  return toInvalidInputError(lab.getFile().yaml, [{ path: ['hypervisor'], message, hint }]);
}

/** @throws InvalidInputError if `directory` has changed since `lab up`, as the existing lab would not be found */
function assertSameDirectory(lab: Lab, session: ResolvedSession, entry: LabRegistryEntry | undefined): void {
  if (!entry?.isSandbox || entry.directory === lab.directory) return;
  const formatDirectory = (directory?: string) => directory ?? 'the default location';
  throw invalidInput(
    getLabFilePath(session.chosen),
    `cannot change the directory of the existing lab ${lab.name} ` +
      `from ${formatDirectory(entry.directory)} to ${formatDirectory(lab.directory)}`,
    advise('changing this setting requires recreating the lab; to destroy the lab, run: ', formatDestroyCommand(entry)),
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
      advise(
        'use libvirt on each server (set "at" to qemu+ssh://root@HOST/system), ',
        'or create several sandbox hosts on one machine by running: ',
        labCommand('up', '--hosts', '2'),
      ),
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
    recreateHint,
  );
}

const recreateHint = advise(
  'changing this setting requires recreating the lab; to destroy the lab, run: ',
  labCommandWith({ hypervisor: undefined }, 'destroy'),
);
