import type { PrimitiveResource, TopLevelResource } from './inspection.ts';
import type { ResourceExpectation } from '../history/cluster-state.ts';

/** The resources that fail over together. */
export interface ClusterService {
  /** The ID of the service's main server, which also names the service. */
  readonly id: string;
  /** The resource whose node the faults target. It is a single-instance resource, if the service has one. */
  readonly anchor: TopLevelResource;
  readonly resources: readonly TopLevelResource[];
}

/** Checks whether a resource consists only of virtual IPs and filesystems, and so needs a server to be of use. */
export const isSupportingResource = ({ primitives }: TopLevelResource): boolean =>
  primitives.length > 0 && primitives.every(({ kind }) => kind !== undefined);

/** Returns the primitives that may have processes. */
export const listCrashablePrimitives = ({ resources }: ClusterService): readonly PrimitiveResource[] =>
  resources.flatMap(({ primitives }) => primitives).filter(({ kind }) => kind === undefined);

/**
 * Returns a resource followed by those that are tied to it, nearest first. A clone runs on every node, so it does
 * not tie together the resources that depend on it.
 */
export function listLinkedResources(
  start: TopLevelResource,
  resources: readonly TopLevelResource[],
  areTied: (a: TopLevelResource, b: TopLevelResource) => boolean,
): readonly TopLevelResource[] {
  // The loop also visits items added during iteration.
  const found = new Set([start]);
  for (const member of found)
    for (const other of resources) if ((member.isSingle || !other.isSingle) && areTied(member, other)) found.add(other);
  return [...found];
}

/**
 * Groups resources into services, following colocations, resource sets and the expectations.
 * @param serverIds - the resources that accept connections
 * @param getNode - returns where a single-instance resource is active. Those on different nodes need separate faults
 */
export function groupIntoServices(
  resources: readonly TopLevelResource[],
  expectations: readonly ResourceExpectation[],
  serverIds: readonly string[],
  getNode: (resource: TopLevelResource) => string | undefined,
): readonly ClusterService[] {
  const follows = (a: TopLevelResource, b: TopLevelResource) =>
    expectations.some((expectation) => expectation.id === a.id && expectation.with === b.id);
  const areTied = (a: TopLevelResource, b: TopLevelResource) => {
    const areApart = a.isSingle && b.isSingle && getNode(a) !== getNode(b);
    return follows(a, b) || follows(b, a) || (a.colocatedWith.includes(b.id) && !areApart);
  };
  const isServer = ({ id }: TopLevelResource) => serverIds.includes(id);
  // In order of preference.
  const anchors = [
    ...resources.filter((resource) => resource.isSingle && resource.isPromotable),
    ...resources.filter((resource) => resource.isSingle && !isSupportingResource(resource)),
    ...resources.filter((resource) => resource.isSingle),
    ...resources.filter(isServer),
    ...resources,
  ];
  const services: { id: string; anchor: TopLevelResource; resources: TopLevelResource[] }[] = [];
  for (const anchor of anchors) {
    const unassigned = resources.filter((resource) => !services.some((other) => other.resources.includes(resource)));
    if (!unassigned.includes(anchor)) continue;
    const members = listLinkedResources(anchor, unassigned, areTied);
    // A clone without clients, such as a ping monitor, is hit by any node fault and needs none of its own.
    if (services[0] && !anchor.isSingle && !isServer(anchor)) services[0].resources.push(...members);
    else services.push({ id: (members.find(isServer) ?? anchor).id, anchor, resources: [...members] });
  }
  const byConfigOrder = (a: TopLevelResource, b: TopLevelResource) => resources.indexOf(a) - resources.indexOf(b);
  return services
    .map((service) => ({ ...service, resources: service.resources.toSorted(byConfigOrder) }))
    .toSorted((a, b) => byConfigOrder(a.anchor, b.anchor));
}
