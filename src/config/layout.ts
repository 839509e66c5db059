import type { Lab } from './lab.ts';

/**
 * The settings that the host and the guests' disks must agree on, by lab.yaml key. A guest's files contain its
 * peers' addresses, for example, and its CIB contains the fence daemon's port. Holds no secrets.
 */
export type LabLayout = Readonly<Record<string, string>>;

/** The value of a key that only has to exist, such as `guests.molly`. */
const present = 'present';

/** Returns a lab's layout. Networks are numbered, because guests know them by their position. */
export function getLabLayout({ guests, networks, disks, sharedDirectory, fencing, cluster }: Lab): LabLayout {
  const { device, agent, key, address, port } = fencing;
  const section = (name: string, values: Readonly<Record<string, string | number | boolean | undefined>>) =>
    Object.entries(values).map(([setting, value]) => [`${name}.${setting}`, String(value ?? 'unset')] as const);
  return Object.fromEntries([
    ...guests.flatMap(({ name, address, mac, uuid, nodeId, cluster }) => [
      [`guests.${name}`, present] as const,
      ...section(`guests.${name}`, { address, mac, uuid, nodeId, cluster }),
    ]),
    ...networks.flatMap(({ subnet }, n) => section(n === 0 ? 'network' : `network ${n + 1}`, { subnet })),
    ...disks.map(({ name }) => [`disks.${name}`, present] as const),
    ...section('storage', { directory: sharedDirectory }),
    ...section('fencing', { device: device.join(', '), agent, key, address, port }),
    ...section('cluster', { stack: cluster.stack }),
  ]);
}

/** Describes the edits that turn one layout into another: `add guests.rei`, `set fencing.port to 1229`. */
export function listLayoutEdits(from: LabLayout, to: LabLayout): readonly string[] {
  const keys = [...new Set([...Object.keys(from), ...Object.keys(to)])].filter((key) => from[key] !== to[key]);
  const isInAddedOrRemovedGuest = (key: string) => keys.some((other) => key.startsWith(`${other}.`));
  // By default, a guest's address follows from the subnet.
  const followsSubnet = (key: string) => keys.includes('network.subnet') && /^guests\..*\.address$/.test(key);
  return keys
    .filter((key) => !isInAddedOrRemovedGuest(key) && !followsSubnet(key))
    .map((key) => {
      const value = to[key];
      if (value === undefined || value === 'unset') return `remove ${key}`;
      return value === present ? `add ${key}` : `set ${key} to ${value}`;
    });
}
