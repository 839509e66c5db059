import { type Disk, getHostAddressOrDefault, type Image, type Lab, scopeLabToHost } from './lab.ts';
import type { LabConfig } from './schema/index.ts';
import { formatBinarySize, MiB } from './sizes.ts';

/** One version of lab.yaml: its contents as written, and the lab that they resolve to. */
export interface LabVersion {
  readonly config: LabConfig;
  readonly lab: Lab;
}

const byName = <T extends { readonly name: string }>(items: readonly T[], toValue: (item: T) => unknown) =>
  Object.fromEntries(items.map((item) => [item.name, toValue(item)]));

function toDiskSettings({ bytes, path, device: target }: Disk) {
  return bytes === undefined ? { device: path, target } : { size: formatBinarySize(bytes), target };
}

function toImageSource({ install }: Image) {
  if (install.by === 'oci') return { oci: install.from };
  return { install: 'suite' in install ? install.suite : install };
}

/**
 * Returns lab.yaml with every default filled in, so that spelling out a default does not count as an edit.
 * @param networkNames - the names to use for the networks. Guests know a network by its position, not by its name
 */
export function toEffectiveConfig({ config, lab }: LabVersion, networkNames: readonly string[]): unknown {
  const { hypervisor, toolstack, system, image, cluster, dom0Cluster } = lab;
  const networks = lab.networks.map((network, index) => ({ network, name: networkNames[index] ?? `#${index + 1}` }));
  // Containers share a root filesystem that has no fixed size.
  const size = lab.guestCapabilities.hasDisks ? formatBinarySize(image.bytes) : undefined;
  return {
    ...config,
    hypervisor,
    toolstack,
    system,
    dom0Cluster,
    image: { path: image.path, shared: image.shared, uuid: image.uuid, size, ...toImageSource(image) },
    disks: byName(lab.disks, toDiskSettings),
    storage: { disk: lab.storage?.disk.name, directory: lab.sharedDirectory },
    cluster: { ...config.cluster, stack: cluster.stack, token: cluster.token },
    networks: byName(networks, ({ network }) => ({
      ...network,
      address: getHostAddressOrDefault(scopeLabToHost(lab), network),
      internet: network.made?.internet,
    })),
    guests: byName(lab.guests, (guest) => ({
      ...config.guests[guest.name],
      memory: formatBinarySize(guest.memoryMiB * MiB),
      address: guest.address,
      uuid: guest.uuid,
      nodeId: guest.nodeId,
      disks: byName(guest.disks, toDiskSettings),
      image: guest.image.path === image.path ? undefined : toImageSource(guest.image),
    })),
  };
}
