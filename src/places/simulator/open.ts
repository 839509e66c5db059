import { getHostAddressOrDefault, type Lab, scopeLabToHost } from '../../config/lab.ts';
import { getHostPaths } from '../../config/paths.ts';
import type { CommandObserver } from '../../hosts/shell-host.ts';
import { SimulatedHosts } from './hosts.ts';
import { assertNoSymlinkEntries } from './symlink-guard.ts';
import { observeHosts } from './observe-hosts.ts';
import { type SeedOptions, seedSimulatedHost } from './seed.ts';
import type { LabConnections } from '../../labs/place.ts';

/** Opens a lab's simulated host, creating it if necessary. */
export async function openSimulatedHosts(
  directory: string,
  lab: Lab,
  observe?: CommandObserver,
): Promise<LabConnections> {
  assertNoSymlinkEntries(directory);
  await seedSimulatedHost(directory, getSeedOptions(lab));
  const { loginKey: key, knownHosts } = getHostPaths(lab);
  const hosts = new SimulatedHosts({ directory, guests: lab.guests, login: { key, knownHosts } });
  return { hosts: observe ? observeHosts(hosts, observe) : hosts, setGuests: (guests) => hosts.setGuests(guests) };
}

/**
 * Returns the options for seeding the host that lab.yaml describes: its hypervisor, its hostname, and any bridge and
 * subnet that it names. Otherwise, a dom0 is on a LAN of its own.
 */
export function getSeedOptions(lab: Lab): SeedOptions {
  const { made, bridge, prefix, name } = lab.network;
  const hostname = lab.dom0Cluster === 'none' ? undefined : lab.dom0Cluster.node;
  const source = lab.getFile().yaml;
  const hasSubnet = source.has(['network', 'subnet']) || source.has(['networks', name, 'subnet']);
  const hasOwnLan = lab.hypervisor === 'xen' && !hasSubnet;
  return {
    ...(!made && { bridge }),
    ...(!made && !hasOwnLan && { address: `${getHostAddressOrDefault(scopeLabToHost(lab))}/${prefix}` }),
    ...(lab.hypervisor === 'kvm' && { kvm: true }),
    ...(lab.toolstack === 'xm' && { era: 'red-hat' }),
    ...(hostname !== undefined && { hostname }),
  };
}
