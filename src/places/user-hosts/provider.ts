import type { Lab, LabHost } from '../../config/lab.ts';
import { getDefaultHypervisorName } from '../../drivers/index.ts';
import { readDom0State, readXenToolstack } from '../../facts/dom0.ts';
import { readNonRootUserName } from '../../facts/machine.ts';
import { type HostChannel, localChannel } from '../../hosts/channel.ts';
import { openSshChannel, getSharedConnectionName } from '../../hosts/ssh.ts';
import { getSshLogin, parseHostLocation, formatHostLocation } from '../../labs/host-location.ts';
import { LabError, invalidInput } from '../../model/errors.ts';
import type { HostName } from '../../model/host.ts';
import { getSudoRerunCommand, type Session } from '../../labs/session.ts';
import { createLabConnections, type PooledConnections } from '../lab-connections.ts';
import { getLabFilePath } from '../../labs/find-lab.ts';
import type { PlaceProvider } from '../../labs/place.ts';
import { assertNeedsNoSandbox, createExistingHostsPlace } from '../existing-hosts.ts';
import { listLabsOnUserHosts } from './list.ts';
import { advise, labCommand } from '../../model/hint.ts';

const getLocation = ({ at, name }: LabHost) => parseHostLocation(at, name);

/** Provides the user's existing hosts: this machine, or servers reached over SSH. */
export const userHostsProvider: PlaceProvider = {
  async discover(lab, session) {
    if (getLocation(lab.firstHost).is === 'ssh' && !(await hasDom0Hosts(lab, session))) return undefined;
    await using hosts = connect(lab, session).hosts;
    const unreachableHosts = new Map<HostName, LabError>();
    const read = async (labHost: LabHost) => {
      const host = hosts.host(labHost.name);
      const reads = [readDom0State(host), readNonRootUserName(host), readXenToolstack(host)] as const;
      const found = await Promise.all(reads).catch((error: unknown) => {
        if (!(error instanceof LabError)) throw error;
        unreachableHosts.set(host.name, error);
      });
      if (!found) return [];
      const [state, user, toolstack] = found;
      if (user !== undefined) throw createNotRootError(user, labHost);
      return [{ isDom0: state !== 'no dom0', toolstack }];
    };
    const found = (await Promise.all(lab.hosts.map(read))).flat();
    // Fail now if no host responded, since every later read would fail too.
    const [error] = unreachableHosts.values();
    if (error && found.length === 0) throw error;
    return {
      hasSharedHosts: true,
      hypervisor: getDefaultHypervisorName(found[0]?.isDom0 === true),
      toolstack: found[0]?.toolstack,
      hasDom0: found.some(({ isDom0 }) => isDom0),
      unreachableHosts,
    };
  },
  open(lab, session, { hasDom0 }) {
    // Never use libvirt on a dom0. On Debian, starting libvirtd makes systemd stop xendomains, which then suspends
    // all of the host's guests to disk. A single virsh call is enough to trigger this.
    if (hasDom0 && lab.hypervisor !== getDefaultHypervisorName(true))
      throw invalidInput(
        session.hypervisor ? '--hypervisor' : getLabFilePath(session.chosen),
        `cannot use the "${lab.hypervisor}" hypervisor because the host is a Xen dom0`,
        advise('to create the guests in a sandbox instead, run: ', labCommand('up', '--host', 'sandbox')),
      );
    assertNeedsNoSandbox(lab, session);
    return createExistingHostsPlace(lab, session, connect(lab, session));
  },
  listLabs: listLabsOnUserHosts,
};

function connect(lab: Lab, session: Session): PooledConnections {
  const hosts = new Map(lab.hosts.map((host) => [host.name, () => openChannel(host, session)]));
  return createLabConnections({ hosts }, lab, session);
}

/**
 * Whether the lab's hosts are Xen dom0s, judging by the first to respond.
 * @throws LabError if none responds
 */
async function hasDom0Hosts(lab: Lab, session: Session): Promise<boolean> {
  await using hosts = connect(lab, session).hosts;
  const read = ({ name }: LabHost) => readDom0State(hosts.host(name));
  try {
    return (await Promise.any(lab.hosts.map(read))) !== 'no dom0';
  } catch (error) {
    throw (error as AggregateError).errors[0];
  }
}

async function openChannel(host: LabHost, { terminal }: Session): Promise<HostChannel> {
  const login = getSshLogin(getLocation(host));
  return login ? openSshChannel(login, host.name, getSharedConnectionName(login), terminal) : localChannel;
}

function createNotRootError(user: string, labHost: LabHost): LabError {
  const where = getLocation(labHost);
  const login = getSshLogin(where);
  if (!login)
    return new LabError(
      `managing guests on this host requires root, but you are logged in as ${user}`,
      advise('run: ', getSudoRerunCommand()),
    );
  const host = login.destination.replace(/^.*@/, '');
  // `ssh://ada@ayanami` and `ssh://ayanami` become `ssh://root@ayanami`.
  const rootUrl = formatHostLocation(where).replace(/\/\/(.*@)?/, '//root@');
  return new LabError(
    `managing guests on ${host} requires root, but the SSH user is ${user}`,
    `use --host ${rootUrl}; if root login over SSH is disabled, run lab with sudo directly on ${host}`,
  );
}
