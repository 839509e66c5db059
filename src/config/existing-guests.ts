import { findFreeAddresses, isInSubnet } from './addresses.ts';
import { listReservedAddresses } from './networks.ts';
import type { LabSpec } from './schema/index.ts';

/** Identifies a guest on the network and in the cluster. Stored in the first line of its domain config file. */
export interface GuestIdentity {
  readonly nodeId: number;
  readonly address: string;
  readonly mac: string;
  readonly cluster: boolean;
}

export type ExistingGuests = ReadonlyMap<string, GuestIdentity>;

/**
 * Assigns each guest a node ID and an IP address: from lab.yaml, else its current ones, else the next free ones.
 * Guests that `lab up` has yet to remove still occupy theirs. If the subnet is full, some guests get no address.
 */
export function assignGuestIdentities(spec: LabSpec, existing: ExistingGuests): LabSpec {
  const { subnet } = spec.network;
  const known = Object.entries(spec.guests).map(([name, guest]) => {
    const identity = existing.get(name);
    const address = guest.address ?? (identity && isInSubnet(subnet, identity.address) ? identity.address : undefined);
    return { name, guest, nodeId: guest.nodeId ?? identity?.nodeId, address };
  });
  const inUse = [...existing.values(), ...known];
  const ids = new Set(inUse.map(({ nodeId }) => nodeId));
  const freeIds = Array.from({ length: inUse.length + 1 }, (_, n) => n + 1).filter((id) => !ids.has(id));
  const taken = [
    ...inUse.flatMap(({ address }) => address ?? []),
    ...spec.hostAddresses,
    ...(spec.virtualIps ?? []),
    ...listReservedAddresses(spec),
  ];
  const free = findFreeAddresses(subnet, taken, known.length);
  const guests = known.map(({ name, guest, nodeId = freeIds.shift(), address = free.shift() }) => {
    return [name, { ...guest, nodeId, address }] as const;
  });
  return { ...spec, guests: Object.fromEntries(guests) };
}

/** A MAC address within this distance of the lab's base address is assumed to have been assigned by lab. */
const maxMacOffset = 512;

/** Adds `n` to a MAC address. Only the last three bytes change, because the first three identify the vendor. */
function offsetMac(base: string, n: number): string {
  const bytes = base.split(':');
  const lastBytes = (Number.parseInt(bytes.slice(3).join(''), 16) + n).toString(16).padStart(6, '0');
  return [...bytes.slice(0, 3), ...(lastBytes.match(/../g) ?? [])].join(':');
}

/** Returns each guest's current MAC address if it was derived from `base`, otherwise the next free one. */
export function assignMacAddresses(
  names: readonly string[],
  base: string,
  existing: ExistingGuests,
): readonly string[] {
  const macToNumber = (mac: string) => Number.parseInt(mac.replaceAll(':', ''), 16);
  const taken = new Set([...existing.values()].map(({ mac }) => mac));
  let lastOffset = 0;
  const next = (): string => {
    const mac = offsetMac(base, ++lastOffset);
    return taken.has(mac) ? next() : mac;
  };
  return names.map((name) => {
    const existingMac = existing.get(name)?.mac;
    const offset = existingMac === undefined ? 0 : macToNumber(existingMac) - macToNumber(base);
    return existingMac !== undefined && offset > 0 && offset <= maxMacOffset ? existingMac : next();
  });
}
