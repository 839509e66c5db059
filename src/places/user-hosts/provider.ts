import type { Lab, LabHost } from '../../config/lab.ts';
import { getDefaultHypervisorName } from '../../drivers/index.ts';
import { readDom0State, readXenToolstack } from '../../facts/dom0.ts';
import { readNonRootUserName } from '../../facts/machine.ts';
import { type HostChannel, localChannel } from '../../hosts/channel.ts';
import { openSshChannel, buildJumpProxyCommand, getSharedConnectionName } from '../../hosts/ssh.ts';
import { getSshLogin, parseHostLocation, formatHostLocation } from '../../labs/host-location.ts';
import { LabError } from '../../model/errors.ts';
import type { HostName } from '../../model/host.ts';
import { formatSudoRerunCommand } from '../sandbox/namespaces.ts';
import type { Session } from '../../labs/session.ts';
import { createLabConnections, type HostProvider } from '../../labs/place.ts';

const getLocation = ({ at, name }: LabHost) => parseHostLocation(at, name);

/** Provides the user's existing hosts: this machine, or servers reached over SSH. */
export const userHostProvider: HostProvider = {
  async find(lab, session) {
    const { hosts } = await userHostProvider.open(lab, session);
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
    const found = (await Promise.all(lab.hosts.map(read)).finally(() => hosts.close())).flat();
    // Fail now if no host responded, since every later read would fail too.
    const [error] = unreachableHosts.values();
    if (error && found.length === 0) throw error;
    return {
      usersHosts: true,
      hypervisor: getDefaultHypervisorName(found[0]?.isDom0 === true),
      toolstack: found[0]?.toolstack,
      hasDom0: found.some(({ isDom0 }) => isDom0),
      unreachableHosts,
    };
  },
  open(lab, session) {
    const hosts = new Map(lab.hosts.map((host) => [host.name, () => openChannel(host, session)]));
    return createLabConnections({ hosts }, lab, session);
  },
  buildProxyCommand(_, host) {
    const login = getSshLogin(getLocation(host));
    return login && buildJumpProxyCommand(login);
  },
};

/**
 * Whether the lab's hosts are Xen dom0s, judging by the first to respond.
 * @throws LabError if none responds
 */
export async function hasDom0Hosts(lab: Lab, session: Session): Promise<boolean> {
  const { hosts } = await userHostProvider.open(lab, session);
  const read = ({ name }: LabHost) => readDom0State(hosts.host(name));
  try {
    return (await Promise.any(lab.hosts.map(read))) !== 'no dom0';
  } catch (error) {
    throw (error as AggregateError).errors[0];
  } finally {
    await hosts.close();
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
      `run: ${formatSudoRerunCommand()}`,
    );
  const host = login.destination.replace(/^.*@/, '');
  // `ssh://ada@ayanami` and `ssh://ayanami` become `ssh://root@ayanami`.
  const rootUrl = formatHostLocation(where).replace(/\/\/(.*@)?/, '//root@');
  return new LabError(
    `managing guests on ${host} requires root, but the SSH user is ${user}`,
    `use --host ${rootUrl}; if root login over SSH is disabled, run lab with sudo directly on ${host}`,
  );
}

/** Lists the names of the shared SSH connections to a lab's hosts. */
export const listSharedConnectionNames = ({ hosts }: Lab) =>
  hosts.flatMap((host) => getSshLogin(getLocation(host)) ?? []).map(getSharedConnectionName);
