import type { Lab } from '../config/lab.ts';
import { buildGuestSshArgs } from '../drivers/guest-login.ts';
import { HostConnectionPool, type HostRoutes } from '../hosts/connection-pool.ts';
import type { LabConnections } from '../labs/place.ts';
import type { Session } from '../labs/session.ts';

export interface PooledConnections extends LabConnections {
  readonly hosts: HostConnectionPool;
}

/** Creates connections to real hosts, through which the guests are reached over SSH. */
export function createLabConnections(routes: HostRoutes, lab: Lab, { observe }: Session): PooledConnections {
  const hosts = new HostConnectionPool(routes, observe);
  // A guest that has lost its address never responds, and ssh would wait for a minute. A container's sshd is never
  // that slow, so use a shorter timeout.
  const seconds = Math.min(60, Math.max(20, 2 * lab.guests.length));
  const options = buildGuestSshArgs(lab, lab.guestCapabilities.mayStall ? {} : { ConnectTimeout: String(seconds) });
  const jumpHosts = lab.hosts.map((host) => host.name);
  return {
    hosts,
    setGuests(guests) {
      const logins = new Map(guests.map(({ name, address }) => [name, { destination: `root@${address}`, options }]));
      hosts.setGuests(logins, jumpHosts);
    },
  };
}
