import { distance } from 'fastest-levenshtein';
import { type HostListEntry, listHostEntries } from './host-lists.ts';
import type { UserFenceDevice } from './user-devices.ts';

/*
 * Infers which nodes a fence device is meant for. Its host list is not enough, because the list may be the very
 * thing that is wrong.
 */

const getOnlyItem = <T>(items: readonly T[]) => (items.length === 1 ? items[0] : undefined);

/** Finds the node that a text such as `ipmi-node2` or `NODE2.example.com` names. */
function findNamedNode(text: string, nodes: readonly string[]): string | undefined {
  const toWords = (name: string) => ` ${name.toLowerCase().replace(/[^a-z\d]+/g, ' ')} `;
  return getOnlyItem(nodes.filter((node) => toWords(text).includes(toWords(node))));
}

/** Finds the node that a possibly misspelt host name stands for. `node3` is no closer to `node1` than to `node2`. */
export function resolveHostEntry({ host }: HostListEntry, nodes: readonly string[]): string | undefined {
  const findWithin = (edits: number) =>
    getOnlyItem(nodes.filter((node) => distance(host.toLowerCase(), node.toLowerCase()) <= edits));
  return findWithin(0) ?? findNamedNode(host, nodes) ?? findWithin(1) ?? findWithin(2);
}

/** @param bannedFrom - the nodes that the device may not run on, which usually means its own target */
export function listIntendedTargets(
  device: UserFenceDevice,
  nodes: readonly string[],
  bannedFrom: readonly string[],
): readonly string[] {
  const [, port = ''] = device.options.find(([name]) => /^(port|plug|domain)$/.test(name)) ?? [];
  const named = findNamedNode(port, nodes) ?? findNamedNode(device.id, nodes);
  const banned = getOnlyItem([...new Set(bannedFrom)]);
  // A name and a ban that agree outweigh the host list, which may have been copied from another device.
  if (named !== undefined && named === banned) return [named];
  const entries = listHostEntries(device.options);
  const listed = [...new Set(entries.flatMap((entry) => resolveHostEntry(entry, nodes) ?? []))];
  if (listed.length > 0) return listed;
  const hinted = named ?? banned;
  if (hinted !== undefined) return [hinted];
  return entries.length === 0 ? nodes : [];
}
