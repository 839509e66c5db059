import { isIP } from 'node:net';
import { isInSubnet, parseSubnet, type Subnet } from './addresses.ts';
import type { Lab } from './lab.ts';
import type { ConfigError } from './config-errors.ts';
import { isSecretName } from '../model/secret-names.ts';

/** A fence agent option. */
export type FenceOptionEntry = readonly [name: string, value: string];

type LabScope = Pick<Lab, 'guests' | 'networks' | 'hasSharedHosts' | 'fencing'>;

/** The fence agent options that specify the device's address (FenceAgentAPI, fence_xvm(8)). */
const addressOptionPattern = /^(ip|ipaddr|multicast_address)$/;

/** Returns the machine that an option refers to, if any: as the device address, as an IP address or in a URL. */
export function findFenceOptionAddress([name, value]: FenceOptionEntry): string | undefined {
  // A password must never appear in a message, even if it looks like an address.
  if (isSecretName(name)) return undefined;
  if (URL.canParse(value) && value.includes('://')) return new URL(value).hostname || undefined;
  return addressOptionPattern.test(name) || isIP(value) ? value : undefined;
}

/**
 * Checks whether an address or hostname definitely belongs to the lab. On user-provided hosts only the guests
 * qualify, because other machines share the subnet and the host runs other domains.
 */
export function isAddressInLab({ guests, networks, hasSharedHosts, fencing }: LabScope, address: string): boolean {
  if (['localhost', '127.0.0.1', fencing.address].includes(address)) return true;
  if (guests.some((guest) => address === guest.name || address === guest.address)) return true;
  return !hasSharedHosts && isInLabSubnet({ networks }, address);
}

/** Whether an address is in the subnet of any of the lab's networks. */
export const isInLabSubnet = ({ networks }: Pick<Lab, 'networks'>, address: string): boolean =>
  networks.some(({ subnet }) => isInSubnet(parseSubnet(subnet) as Subnet, address));

/**
 * Rejects addresses in `fencing.options` that would point the lab's fence device at an outside machine, and values
 * that the cluster cannot pass on, because an agent reads one `NAME=VALUE` line for each option (FenceAgentAPI).
 */
export function validateFenceOptions(lab: LabScope & Pick<Lab, 'cluster'>): readonly ConfigError[] {
  return Object.entries(lab.fencing.options).flatMap(([name, value]): ConfigError[] => {
    const path = ['fencing', 'options', name];
    if (lab.cluster.stack !== 'none' && /[\p{Cc}\p{Cs}\uFFFE\uFFFF]/u.test(name + String(value)))
      return [{ path, message: 'a fence option cannot contain a line break, a tab or another control character' }];
    const address = findFenceOptionAddress([name, String(value)]);
    if (address === undefined || isAddressInLab(lab, address)) return [];
    const message = `${address} is outside the lab, and a lab is allowed to fence only its own guests`;
    const hint = 'remove this option; the fence device address is set automatically';
    return [{ path, message, hint }];
  });
}
