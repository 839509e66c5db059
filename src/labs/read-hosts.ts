import { isDomainAlive } from '../drivers/hypervisors/hypervisor-driver.ts';
import { getDrivers } from '../drivers/index.ts';
import type { DiscoveredLabState } from '../config/resolve-lab.ts';
import { getHostAddressOrDefault, type Lab, type LabHost } from '../config/lab.ts';
import { NotReadyError, UnreachableError } from '../model/errors.ts';
import type { HostName, HostPool } from '../model/host.ts';
import { readHostAddressesInSubnet } from '../facts/host-address.ts';
import { readExistingGuests } from '../steps/domain-file.ts';

/** Reads the existing guests and the host addresses from the reachable hosts. */
export async function readGuestsAndHostAddresses(
  hosts: HostPool,
  lab: Lab,
  reachable: readonly LabHost[],
): Promise<DiscoveredLabState> {
  const addresses = new Map<HostName, string>();
  // When lab creates the hosts or their bridges, it also assigns their addresses.
  if (lab.ownsHosts || lab.network.made)
    for (const host of lab.hosts) addresses.set(host.name, getHostAddressOrDefault({ ...lab, host }));
  try {
    const [guests] = await Promise.all([
      readGuests(hosts, lab, reachable),
      ...reachable.map(async (host) => {
        const [address] = await readHostAddressesInSubnet(hosts.host(host.name), { ...lab, host }, lab.network);
        if (address !== undefined) addresses.set(host.name, address);
      }),
    ]);
    return { ...guests, addresses };
  } catch (error) {
    // Continue without guest information if a host is not running yet or the only host is unreachable.
    if (error instanceof NotReadyError || (error instanceof UnreachableError && lab.hosts.length === 1))
      return { addresses };
    throw error;
  }
}

/** Reads which guests exist and which host each one is on. */
async function readGuests(hosts: HostPool, lab: Lab, reachable: readonly LabHost[]): Promise<DiscoveredLabState> {
  const { readState } = getDrivers(lab).hypervisor;
  const readFiles = async (host: LabHost) => {
    const guests = await readExistingGuests(hosts.host(host.name), lab);
    return [...guests].map(([name, identity]) => ({ name, identity, host: host.name }));
  };
  const readDomains = ({ name: host }: LabHost) =>
    lab.guests.map(async ({ name }) => ({ name, host, state: await readState(hosts.host(host), { name }) }));
  const [files, domains] = await Promise.all([
    Promise.all(reachable.map(readFiles)),
    // These reads locate each guest, which is unnecessary with a single host.
    Promise.all(lab.hosts.length === 1 ? [] : reachable.flatMap(readDomains)),
  ]);
  const unreachable = lab.hosts.filter((host) => !reachable.includes(host)).map(({ name }) => name);
  // If any hosts are unreachable, assume that every guest is on one of them, unless a reachable host reports it
  // below.
  const assumed = lab.guests.flatMap(({ name, host }) => {
    const assumedHost = unreachable.includes(host) ? host : unreachable[0];
    return assumedHost === undefined ? [] : [[name, assumedHost] as const];
  });
  const existing = files.flat();
  const toPlacements = (found: readonly { name: string; host: HostName }[]) =>
    found.map(({ name, host }) => [name, host] as const);
  // If a guest is defined on two hosts, sort the running instance last so that it wins in the Map below.
  const defined = domains
    .filter(({ state }) => state !== undefined)
    .toSorted((a, b) => Number(isDomainAlive(a.state)) - Number(isDomainAlive(b.state)));
  return {
    existing: new Map(existing.map(({ name, identity }) => [name, identity])),
    // Later entries win. The hypervisor's domains come last because a killed `lab move` can leave a stale domain
    // config file behind.
    places: new Map([...assumed, ...toPlacements(existing), ...toPlacements(defined)]),
  };
}
