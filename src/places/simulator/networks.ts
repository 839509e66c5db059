import type { FileTree } from './file-tree.ts';
import type { SimulatedMachine, SimulatedWorld } from './world.ts';
import { getChildElements, parseXmlRootCached } from './xml.ts';

/** Where libvirt stores network definitions and their autostart symlinks. */
const networksDirectory = '/etc/libvirt/qemu/networks';

/** A libvirt network. Its bridge exists only while the network is active. */
export interface LibvirtNetwork {
  readonly name: string;
  readonly xml: string;
  readonly bridge: string;
  /** The host's address on the bridge, with its prefix length. */
  readonly address: string;
}

/** @throws Error if libvirt would refuse to define the network */
function parseNetworkXml(xml: string): LibvirtNetwork {
  const root = parseXmlRootCached(xml);
  const [name, bridge, ip] = ['name', 'bridge', 'ip'].map((key) => getChildElements(root, key)[0]);
  if (root.name !== 'network' || !name || !bridge || !ip) throw new Error('XML error: no name, bridge or ip');
  const { address, prefix } = ip.attributes;
  return { name: name.text, xml, bridge: bridge.attributes.name ?? '', address: `${address}/${prefix}` };
}

export const getNetworkXmlPath = (name: string) => `${networksDirectory}/${name}.xml`;
export const getAutostartLinkPath = (name: string) => `${networksDirectory}/autostart/${name}.xml`;
/** Returns the file that holds the address assigned with ip(8). Every bridge created by ip(8) has one. */
export const getBridgeAddressPath = (name: string) => `${getBridgeSysfsPath(name)}/ip-address`;
export const getBridgeSysfsPath = (name: string) => `/sys/class/net/${name}`;

export function listLibvirtNetworks(tree: FileTree): readonly LibvirtNetwork[] {
  const files = tree.list(networksDirectory)?.filter((name) => name.endsWith('.xml')) ?? [];
  return files.map((name) => parseNetworkXml(tree.readText(`${networksDirectory}/${name}`) ?? ''));
}

/**
 * Stores a network definition.
 * @throws Error if libvirt would reject it
 */
export function defineNetwork(tree: FileTree, xml: string): LibvirtNetwork {
  const network = parseNetworkXml(xml);
  tree.write(getNetworkXmlPath(network.name), xml, 0o600);
  return network;
}

/** Creates a bridge with the Linux defaults: multicast snooping on, querier off. */
export function addBridge(tree: FileTree, name: string, isUp = true): void {
  tree.write(`${getBridgeSysfsPath(name)}/flags`, isUp ? '0x1003\n' : '0x1002\n');
  tree.write(`${getBridgeSysfsPath(name)}/address`, '5e:1c:0a:0e:00:01\n');
  tree.write(`${getBridgeSysfsPath(name)}/bridge/multicast_snooping`, '1\n');
  tree.write(`${getBridgeSysfsPath(name)}/bridge/multicast_querier`, '0\n');
}

/** Lists the attached guest NICs if `path` is a bridge's port directory on a KVM host. */
export function listBridgePorts(
  world: SimulatedWorld,
  machine: SimulatedMachine,
  path: string,
): readonly string[] | undefined {
  const bridge = /^\/sys\/class\/net\/([^/]+)\/brif$/.exec(path)?.[1];
  if (bridge === undefined || machine !== world.dom0 || world.isXen || !machine.tree.has(getBridgeSysfsPath(bridge)))
    return undefined;
  const attached = Object.values(world.state.running).filter(({ domain }) =>
    domain.hardware.nics.some((nic) => nic.bridge === bridge),
  );
  return attached.map(({ id }) => `vnet${id}`);
}
