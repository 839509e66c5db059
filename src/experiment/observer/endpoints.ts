import type { PrimitiveResource, TopLevelResource } from '../clusters/inspection.ts';
import { isSupportingResource, listLinkedResources } from '../clusters/services.ts';
import type { Violation } from '../history/violation.ts';
import { isLoopbackSocket, type ListeningSocket } from './sockets.ts';
import type { ResourceExpectation } from '../history/cluster-state.ts';

/* Discovers where resources accept connections, using facts gathered from the guests before the first fault. */

/** A server that must accept requests on one of its ports. */
export interface ServiceEndpoint {
  /** The server's resource ID, followed by the virtual IP's if that is a separate resource. */
  readonly resources: readonly [string, ...string[]];
  /** The server's name, for messages. */
  readonly server: string;
  /** The names of the server's listening processes. */
  readonly programs: readonly string[];
  /** The virtual IP. If undefined, the active guest's address is used. */
  readonly address?: string;
  /** Set if any guest may respond instead. Clients of a service without a virtual IP know all of its members. */
  readonly acceptsAnyGuest?: boolean;
  /** Set if the server listens only on the loopback interface, as a backend may. */
  readonly isLocal?: true;
  readonly protocol: ListeningSocket['protocol'];
  readonly ports: readonly number[];
  /** The lowest TCP port that accepted a connection at `address` in the healthy cluster. */
  readonly openPort?: number;
}

/** Formats an endpoint as `192.168.77.100:80,443` or `192.168.77.100:69/udp`. The address may be empty. */
export const formatServiceEndpoint = ({ address = '', ports, protocol }: ServiceEndpoint): string =>
  `${address}:${ports.join(',')}${protocol === 'udp' ? '/udp' : ''}`;

/** A systemd unit that has no process while it is active. `parts` are the units that start and stop with it. */
export interface WrapperUnit {
  readonly unit: string;
  readonly parts: readonly string[];
}

export interface GuestNetworkFacts {
  readonly guest: string;
  /** The IDs of the resources that are active on the guest. */
  readonly active: readonly string[];
  /** The guest's IPv4 addresses, excluding those assigned by `lab`. */
  readonly addresses: readonly string[];
  readonly sockets: readonly ListeningSocket[];
  readonly wrappers: readonly WrapperUnit[];
}

interface Server {
  readonly resource: TopLevelResource;
  readonly name: string;
  readonly sockets: readonly ListeningSocket[];
}

interface VirtualIp {
  readonly resource: TopLevelResource;
  readonly address: string;
  readonly guest: string;
}

/** What was found in the healthy cluster. */
interface Topology {
  readonly resources: readonly TopLevelResource[];
  readonly servers: readonly Server[];
  readonly addresses: readonly VirtualIp[];
  readonly listGuests: (resource: TopLevelResource) => readonly string[];
}

const isAddressParameter = (address: string, { agent }: PrimitiveResource) =>
  typeof agent === 'object' && [...agent.parameters().values()].some((value) => value.split('/')[0] === address);

/** Matches addresses to resources. An agentless service is the only resource, so it owns every extra address. */
function findVirtualIps(
  resources: readonly TopLevelResource[],
  { guest, addresses }: GuestNetworkFacts,
): readonly VirtualIp[] {
  return addresses.flatMap((address) => {
    const findOwner = (matches: (primitive: PrimitiveResource) => boolean) =>
      resources.find(({ primitives }) => primitives.some(matches));
    // A server may also have the address as a parameter, for example to find its primary.
    const resource =
      findOwner((primitive) => primitive.kind === 'virtual-ip' && isAddressParameter(address, primitive)) ??
      findOwner((primitive) => !primitive.agent || isAddressParameter(address, primitive));
    return resource ? { resource, address, guest } : [];
  });
}

/** Returns the server that a socket belongs to, or undefined if the process is not part of a resource. */
function findSocketOwner(
  { program, startedBy, units }: ListeningSocket,
  active: readonly TopLevelResource[],
  { wrappers }: GuestNetworkFacts,
): Omit<Server, 'sockets'> | undefined {
  const isInUnit = (unit: string) =>
    [unit, ...(wrappers.find((wrapper) => wrapper.unit === unit)?.parts ?? [])].some((name) => units.includes(name));
  for (const resource of active) {
    const name = resource.units.find(isInUnit) ?? resource.primitives.find(({ id }) => id === startedBy)?.id;
    if (name !== undefined) return { resource, name: name.replace(/\.service$/, '') };
  }
  if (!isInUnit('pacemaker.service') || program.startsWith('pacemaker') || startedBy !== undefined) return undefined;
  // The server has overwritten its environment. It belongs to the agent named after it, or else to the only agent.
  const listAgents = ({ primitives }: TopLevelResource) =>
    primitives.flatMap(({ agent, kind }) => (typeof agent === 'object' && !kind ? (agent.file ?? []) : []));
  const candidates = active.filter((resource) => listAgents(resource).length > 0);
  const namesakes = candidates.filter((resource) =>
    listAgents(resource).some((file) => program.startsWith(file.replace(/.*\//, ''))),
  );
  const [resource, other] = namesakes.length > 0 ? namesakes : candidates;
  return resource && !other ? { resource, name: program } : undefined;
}

function findServers(
  resources: readonly TopLevelResource[],
  guestFacts: readonly GuestNetworkFacts[],
): readonly Server[] {
  const servers = new Map<string, Server>();
  for (const facts of guestFacts) {
    const active = resources.filter(({ id }) => facts.active.includes(id));
    for (const socket of facts.sockets) {
      const owner = findSocketOwner(socket, active, facts);
      if (!owner) continue;
      const key = `${owner.resource.id} ${owner.name}`;
      servers.set(key, { ...owner, sockets: [...(servers.get(key)?.sockets ?? []), socket] });
    }
  }
  return [...servers.values()];
}

const listPorts = (sockets: readonly ListeningSocket[], protocol: ListeningSocket['protocol']) =>
  [...new Set(sockets.filter((socket) => socket.protocol === protocol).map(({ port }) => port))].sort((a, b) => a - b);

/** Prefers TCP, which can be tested from outside, unless the server uses it only for a local control port. */
function buildEndpoint({ resource, name, sockets }: Server): ServiceEndpoint {
  const external = sockets.filter((socket) => !isLoopbackSocket(socket));
  const protocol = listPorts(external.length > 0 ? external : sockets, 'tcp').length > 0 ? 'tcp' : 'udp';
  const programs = [...new Set(sockets.map(({ program }) => program))];
  return {
    resources: [resource.id],
    server: name,
    programs,
    protocol,
    isLocal: external.length === 0 || undefined,
    ports: listPorts(sockets, protocol),
  };
}

const areColocated = (address: VirtualIp, { resource }: Server) =>
  resource === address.resource || resource.partners.includes(address.resource.id);

const listServersWithoutIp = ({ servers, addresses }: Topology) =>
  servers.filter((server) => !addresses.some((address) => areColocated(address, server)));

const isStandalone = (resource: TopLevelResource) => isSupportingResource(resource) && resource.partners.length === 0;

/** Returns the server that a virtual IP or filesystem must share a node with, if any. */
function findServedResource(resource: TopLevelResource, topology: Topology): TopLevelResource | undefined {
  const { resources, servers, addresses, listGuests } = topology;
  const isServer = (candidate: TopLevelResource) => servers.some((server) => server.resource === candidate);
  const address = addresses.find((candidate) => candidate.resource === resource);
  if (!resource.isSingle || isServer(resource) || !(address ?? isSupportingResource(resource))) return undefined;

  // An order constraint or resource set shows what belongs together even if the colocation was forgotten.
  const colocated = listLinkedResources(resource, resources, (a, b) => a.colocatedWith.includes(b.id)).slice(1);
  const ordered = resources.filter(({ id }) => isSupportingResource(resource) && resource.orderedWith.includes(id));
  const sharesGuest = (other: TopLevelResource) =>
    listGuests(other).some((name) => listGuests(resource).includes(name));
  const neighbours = address && isStandalone(resource) ? listServersWithoutIp(topology) : [];
  const server =
    colocated.find(isServer) ??
    colocated.find((other) => other.isSingle && !isSupportingResource(other)) ??
    ordered.find(isServer) ??
    neighbours.map((neighbour) => neighbour.resource).find(sharesGuest);
  if (!server || !address || sharesGuest(server)) return server;
  // If another virtual IP is on the primary's guest, this one is meant for a replica.
  const isForReplica = server.isPromotable && addresses.some(({ guest }) => listGuests(server).includes(guest));
  return isForReplica ? undefined : server;
}

function deriveExpectation(resource: TopLevelResource, topology: Topology): ResourceExpectation {
  const { id, state, isSingle, isPromotable, primitives } = resource;
  const sockets = topology.servers.flatMap((server) => (server.resource === resource ? server.sockets : []));
  const ports = listPorts(sockets, 'tcp');
  // For an agentless service, the health check covers the followers.
  const hasReplicas = isPromotable && isSingle && primitives.some(({ agent }) => agent);
  return {
    id,
    state,
    isSingle,
    with: findServedResource(resource, topology)?.id,
    replicaPorts: hasReplicas && ports.length > 0 ? ports : undefined,
    needsSuccessor: hasReplicas || undefined,
  };
}

/** Finds the unpaired virtual IPs that are not on the node of an unpaired server, to which they probably belong. */
function findMissingColocations(topology: Topology): readonly Violation<'not-colocated'>[] {
  const [server] = listServersWithoutIp(topology);
  if (!server) return [];
  const locate = (item: TopLevelResource) => ({
    resource: item.id,
    state: item.state,
    nodes: topology.listGuests(item),
  });
  return topology.addresses
    .filter(({ resource }) => resource.isSingle && isStandalone(resource) && !findServedResource(resource, topology))
    .map(({ resource }) => ({ type: 'not-colocated', ...locate(resource), server: locate(server.resource) }));
}

/**
 * Pairs servers with virtual IPs and filesystems.
 * @param override - applies the user's changes to a derived expectation
 * @returns the candidate endpoints for each virtual IP and each server without one, and each resource's expectation
 */
export function deriveServiceEndpoints(
  resources: readonly TopLevelResource[],
  guestFacts: readonly GuestNetworkFacts[],
  override = (derived: ResourceExpectation) => derived,
) {
  const servers = findServers(resources, guestFacts);
  const addresses = guestFacts.flatMap((facts) => findVirtualIps(resources, facts));
  const listGuests = ({ id }: TopLevelResource) =>
    guestFacts.filter(({ active }) => active.includes(id)).map(({ guest }) => guest);
  const topology = { resources, servers, addresses, listGuests };
  const expectations = resources.map((resource) => override(deriveExpectation(resource, topology)));
  const isServedBy = (address: VirtualIp, server: Server) =>
    areColocated(address, server) ||
    expectations.some(
      (expectation) => expectation.id === address.resource.id && expectation.with === server.resource.id,
    );
  const buildVirtualIpEndpoint = ({ resource, address }: VirtualIp, server: Server): ServiceEndpoint => ({
    ...buildEndpoint(server),
    resources: resource === server.resource ? [resource.id] : [server.resource.id, resource.id],
    address,
  });
  return {
    addresses: addresses.map(({ resource, address }) => ({ resource: resource.id, address })),
    virtualIpEndpoints: addresses.map((address) =>
      servers.filter((server) => isServedBy(address, server)).map((server) => buildVirtualIpEndpoint(address, server)),
    ),
    guestEndpoints: servers
      .filter((server) => !addresses.some((address) => isServedBy(address, server)))
      .map((server): ServiceEndpoint => ({
        ...buildEndpoint(server),
        acceptsAnyGuest: server.resource.primitives.every(({ agent }) => !agent),
      })),
    missingColocations: findMissingColocations(topology),
    expectations,
  };
}
