import type { Guest, Lab } from './lab.ts';
import type { WrittenLab } from './schema/index.ts';

/*
 * A guest with `cluster: false` in lab.yaml is outside the cluster: a client, or a server for a quorum device.
 * It has no cluster software, no fencing key, and none of the shared disks.
 */

/**
 * A lab as its cluster sees it: all guests are nodes.
 * Only `nodesOnly` returns this type, and the drivers of clusters and fence devices require it.
 * So lab cannot take a guest outside the cluster for a node.
 */
export interface LabOfNodes extends Lab {
  readonly guests: readonly (Guest & { readonly cluster: true })[];
}

/** Leaves out the guests outside the cluster, also those that `lab up` will remove. */
export const nodesOnly = <L extends Lab>(lab: L): L & LabOfNodes => ({
  ...lab,
  guests: lab.guests.filter((guest): guest is LabOfNodes['guests'][number] => guest.cluster),
  leaving: lab.leaving.filter(({ cluster }) => cluster),
});

/** Does the same for lab.yaml, for the rules about the cluster. */
export const nodesIn = <L extends Pick<WrittenLab, 'guests'>>(written: L): L => ({
  ...written,
  guests: Object.fromEntries(Object.entries(written.guests).filter(([, { cluster }]) => cluster)),
});

/**
 * The disks of a guest besides its own image. Only nodes have the shared disks, because the cluster fences only nodes.
 */
export const disksOf = ({ disks }: Pick<Lab, 'disks'>, guest: Guest): Lab['disks'] => [
  ...(guest.cluster ? disks : []),
  ...guest.disks,
];

/**
 * A cluster with more nodes is large: the messages of its nodes to each other slow it down (docs/reference/scale.md).
 */
export const largeAbove = 8;

/** What `uname -n` prints in a guest. Pacemaker and libvirt allow `_` in a name, but hostname(1) and systemd do not. */
export const hostNameOf = (guest: string): string => guest.replaceAll('_', '-');
