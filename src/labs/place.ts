import type { DiscoveredLabState } from '../config/resolve-lab.ts';
import { type Guest, hasContainerGuests, type Lab, type LabHost } from '../config/lab.ts';
import { buildGuestSshArgs } from '../drivers/guest-login.ts';
import { HostConnectionPool, type HostRoutes } from '../hosts/connection-pool.ts';
import type { LabRegistryEntry } from './registry.ts';
import type { LabError } from '../model/errors.ts';
import type { HostName, HostPool, HostReader } from '../model/host.ts';
import type { ResolvedSession, Session } from './session.ts';

/** Maps each unreachable host to its error. */
export type UnreachableHosts = ReadonlyMap<HostName, LabError>;

/** What `HostProvider.find` discovered about a lab's hosts. */
export interface HostDiscoveryResult extends DiscoveredLabState {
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

/** Discovers and connects to one kind of host: sandbox, user-provided or simulated. Each has its own file here. */
export interface HostProvider {
  /**
   * Discovers what must be known before `open`, such as the hypervisor and the host count.
   * @param entry - the registry entry from the last `lab up` at this location
   * @throws LabError if root access is required but unavailable
   */
  find(lab: Lab, session: ResolvedSession, entry: LabRegistryEntry | undefined): Promise<HostDiscoveryResult>;
  open(lab: Lab, session: Session): LabConnections | Promise<LabConnections>;
  /**
   * Returns the ProxyCommand (ssh_config(5)) for reaching the guests through a host.
   * @param filter - see `buildExecProxyCommand`
   * @returns undefined if this machine is the host
   */
  buildProxyCommand(
    lab: Lab,
    host: LabHost,
    local: HostReader,
    filter: string,
  ): string | undefined | Promise<string | undefined>;
}

/** Creates connections to real hosts, through which the guests are reached over SSH. */
export function createLabConnections(routes: HostRoutes, lab: Lab, { observe }: Session): LabConnections {
  const hosts = new HostConnectionPool(routes, observe);
  // A guest that has lost its address never responds, and ssh would wait for a minute. A container's sshd is never
  // that slow, so use a shorter timeout.
  const seconds = Math.min(60, Math.max(20, 2 * lab.guests.length));
  const options = buildGuestSshArgs(lab, hasContainerGuests(lab) ? { ConnectTimeout: String(seconds) } : {});
  const jumpHosts = lab.hosts.map((host) => host.name);
  return {
    hosts,
    setGuests(guests) {
      const logins = new Map(guests.map(({ name, address }) => [name, { destination: `root@${address}`, options }]));
      hosts.setGuests(logins, jumpHosts);
    },
  };
}
