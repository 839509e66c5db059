import type { Found } from '../../lab/decide.ts';
import { loginOptions } from '../../drivers/guest-login.ts';
import type { Routes } from '../../hosts/lab-hosts.ts';
import type { Observer } from '../../hosts/shell-host.ts';
import type { Guest, Lab, LabHost } from '../../lab/lab.ts';
import type { LabError } from '../../model/errors.ts';
import type { HostName, Hosts, Reader } from '../../model/host.ts';
import type { Chapter } from '../../model/step.ts';
import type { WhichLab } from '../options.ts';

/** The hosts that do not answer, and why. */
export type Silent = ReadonlyMap<HostName, LabError>;

interface FoundPlace extends Found {
  readonly silent: Silent;
  /** Whether lab has made the hosts for `hypervisor`, so that they cannot get another one. */
  readonly isHypervisorFixed?: boolean;
}

/** Where the hosts of a lab are, and how lab reaches them. Each kind of place has its own file. */
export interface Place {
  /** Reads what lab must know before `open`, such as the hypervisor and the number of hosts. @throws LabError if lab is not root there */
  find(lab: Lab, which: WhichLab): Promise<FoundPlace>;
  /** Connects to the hosts. @param guests do not copy this array: lab changes its content when it has read which guests exist */
  open(lab: Lab, guests: readonly Pick<Guest, 'name' | 'address' | 'disk'>[], observe?: Observer): Promise<Hosts>;
  /** The ProxyCommand (ssh_config(5)) with which ssh reaches the guests through a host. Undefined if this machine is the host. */
  proxy(lab: Lab, host: LabHost, local: Reader): Promise<string | undefined>;
  /** The chapters of the cookbook. For a sandbox, the chapter that builds it comes first. */
  chapters(lab: Lab): readonly Chapter[];
}

/** How a host of the lab logs in to the guests. */
export function guestLogins(lab: Lab, guests: readonly Pick<Guest, 'name' | 'address'>[]): Routes['guests'] {
  const options = loginOptions(lab);
  // This is no Map, because the content of `guests` changes (see Place.open).
  return {
    get(name) {
      const guest = guests.find((one) => one.name === name);
      return guest && { destination: `root@${guest.address}`, options };
    },
  };
}
