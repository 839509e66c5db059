import type { Barred, ClusterView, Instance } from './cluster-driver.ts';

/** The ids of all resources, groups and clones. */
export const idsIn = ({ runs = new Map(), groups = new Map() }: ClusterView) =>
  [...groups.keys(), ...runs.keys()].toSorted();

/** The guests on which a resource runs, or is promoted. A group or clone runs only if all resources in it run. */
export function placesOf({ runs, promoted, groups, online }: ClusterView, id: string, isPromoted = false) {
  const resources = groups?.get(id) ?? [id];
  if (resources.some((one) => !runs?.get(one)?.length)) return [];
  const places = new Set(resources.flatMap((one) => (isPromoted ? promoted : runs)?.get(one) ?? []));
  // `runs` may still name a lost guest, until the cluster has fenced it.
  return online.filter((name) => places.has(name));
}

/**
 * The instances of a resource that clients use: the promoted ones, or all if none is promoted.
 * @param id a group or a clone stands for its last resource, which is usually the service
 */
export function activeInstances(view: ClusterView, id: string): readonly Instance[] {
  const resource = view.groups?.get(id)?.at(-1) ?? id;
  // A clone comes before the group in it.
  const [outermost = resource] = [...(view.groups ?? [])].find(([, ids]) => ids.includes(resource)) ?? [];
  const promoted = placesOf(view, resource, true);
  const isPromoted = promoted.length > 0;
  const guests = isPromoted ? promoted : placesOf(view, resource);
  return guests.map((guest) => ({ resource, outermost, guest, isPromoted }));
}

/** Says that a resource cannot fail over to a guest. */
export const sayBarred = ({ resource, guest }: Barred): string =>
  `${resource} can never run on ${guest}, because it failed there`;
