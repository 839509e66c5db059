import type { Found } from '../../config/decide.ts';
import { type Guest, hasContainers, type Lab, type LabHost } from '../../config/lab.ts';
import { loginOptions } from '../../drivers/guest-login.ts';
import { LabHosts, type Routes } from '../../hosts/lab-hosts.ts';
import type { LabNote } from '../../labs/notes.ts';
import type { LabError } from '../../model/errors.ts';
import type { HostName, Hosts, Reader } from '../../model/host.ts';
import type { OpenSession, Session } from '../session.ts';

/** The hosts that do not answer, and why. */
export type Silent = ReadonlyMap<HostName, LabError>;

export interface FoundPlace extends Found {
  readonly silent: Silent;
  /** Whether lab has made the hosts for `hypervisor`, so that they cannot get another one. */
  readonly isHypervisorFixed?: boolean;
}

/** The connections to the hosts of a lab. */
export interface Connections {
  readonly hosts: Hosts;
  /** Makes the guests reachable through `hosts`. Their addresses are known only after lab has read the hosts. */
  readonly setGuests: (guests: readonly Pick<Guest, 'name' | 'address' | 'disk'>[]) => void;
}

/** Where the hosts of a lab are, and how lab reaches them. Each kind of place has its own file. */
export interface Place {
  /**
   * Reads what lab must know before `open`, such as the hypervisor and the number of hosts.
   * @param note what the last `lab up` in this place knew of the lab
   * @throws LabError if lab is not root there
   */
  find(lab: Lab, session: OpenSession, note: LabNote | undefined): Promise<FoundPlace>;
  open(lab: Lab, session: Session): Connections | Promise<Connections>;
  /**
   * The ProxyCommand (ssh_config(5)) with which ssh reaches the guests through a host.
   * @param filter as for `commandThrough`
   * @returns undefined if this machine is the host
   */
  proxy(lab: Lab, host: LabHost, local: Reader, filter: string): string | undefined | Promise<string | undefined>;
}

/** Connections to real hosts, which log in to the guests with ssh. */
export function connectionsOver(routes: Routes, lab: Lab, { observe }: Session): Connections {
  const hosts = new LabHosts(routes, observe);
  // A guest without its address answers nothing, and ssh would wait a minute.
  // The sshd of a container is never that slow.
  const seconds = Math.min(60, Math.max(20, 2 * lab.guests.length));
  const options = loginOptions(lab, hasContainers(lab) ? { ConnectTimeout: String(seconds) } : {});
  const through = lab.hosts.map((host) => host.name);
  return {
    hosts,
    setGuests(guests) {
      const logins = new Map(guests.map(({ name, address }) => [name, { destination: `root@${address}`, options }]));
      hosts.setGuests(logins, through);
    },
  };
}
