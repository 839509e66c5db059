import type { Guest, Lab } from './lab.ts';
import type { LabConfig } from './schema/index.ts';

/*
 * A guest with `cluster: false` in lab.yaml is outside the cluster: a client, or a server for a quorum device.
 * It has no cluster software, no fencing key, and none of the shared disks.
 */

/**
 * A lab in which every guest is a cluster node. Only `filterLabToNodes` returns this type, and the cluster and
 * fencing drivers require it, so a guest outside the cluster cannot be mistaken for a node.
 */
export interface NodesOnlyLab extends Lab {
  readonly guests: readonly (Guest & { readonly cluster: true })[];
}

/** Returns the lab without its non-cluster guests, including those that are pending removal. */
export const filterLabToNodes = <L extends Lab>(lab: L): L & NodesOnlyLab => ({
  ...lab,
  guests: lab.guests.filter((guest): guest is NodesOnlyLab['guests'][number] => guest.cluster),
  leaving: lab.leaving.filter(({ cluster }) => cluster),
});

/** Returns the lab config without its non-cluster guests, for validating cluster settings. */
export const filterConfigToNodes = <L extends Pick<LabConfig, 'guests'>>(config: L): L => ({
  ...config,
  guests: Object.fromEntries(Object.entries(config.guests).filter(([, { cluster }]) => cluster)),
});

/** Lists a guest's disks other than its root disk. Only nodes get the shared disks, as only nodes are fenced. */
export const listGuestDataDisks = ({ disks }: Pick<Lab, 'disks'>, guest: Guest): Lab['disks'] => [
  ...(guest.cluster ? disks : []),
  ...guest.disks,
];

/** Above this many nodes, inter-node traffic slows the cluster down (docs/reference/scale.md). */
export const largeClusterThreshold = 8;

/** Returns a guest's `uname -n`. Pacemaker and libvirt allow `_` in names, but hostname(1) and systemd do not. */
export const toGuestHostname = (guest: string): string => guest.replaceAll('_', '-');

/** Lists the names under which a guest must resolve: its own, and its hostname if that differs. */
export const listGuestAliases = (guest: string): readonly string[] => [...new Set([guest, toGuestHostname(guest)])];

/** Renders a guest's line in hosts(5). */
export const renderHostsLine = ({ name, address }: Guest): string => [address, ...listGuestAliases(name)].join(' ');
