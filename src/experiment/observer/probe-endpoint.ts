import { getGuestByName, type Lab } from '../../config/lab.ts';
import { isExpectedFailure, LabError } from '../../model/errors.ts';
import { assertDefined } from '../../util/assert-defined.ts';
import { quoteArgv } from '../../model/quote.ts';
import type { GuestScriptRunner } from '../clusters/inspection.ts';
import { formatServiceEndpoint, type ServiceEndpoint } from './endpoints.ts';
import type { ClusterSample, FailedConnection } from '../history/fault-history.ts';
import { listGuestsByPowerState, listGuestsHoldingResource } from '../history/samples.ts';
import { isBoundTo, listeningSocketsArgv, parseListeningSockets } from './sockets.ts';

/**
 * @returns why no port accepted a connection, or undefined if one did
 * @throws LabError if the connection cannot be attempted
 */
async function probeTcp(client: GuestScriptRunner, address: string, ports: readonly number[]) {
  const seconds = String(Math.ceil(2 * (await client.timeoutScale())));
  let firstReason: string | undefined;
  for (const port of ports) {
    const [result] = await client.run([
      quoteArgv(['timeout', seconds, 'bash', '-c', `: < /dev/tcp/${address}/${port}`]),
    ]);
    const { code, stderr } = assertDefined(result, 'the result of a connection attempt');
    if (code === 0) return undefined;
    const reason = code === 124 ? `no response within ${seconds} s` : /connect: (.*)/.exec(stderr)?.[1];
    if (reason === undefined) throw new LabError(stderr.trim());
    firstReason ??= reason;
  }
  return firstReason;
}

/**
 * Finds an endpoint's `openPort`. A server's higher ports are more likely to be for administration, or to change
 * when it restarts.
 * @throws LabError if a connection cannot be attempted
 */
export async function findOpenPort(
  client: GuestScriptRunner,
  { address, protocol, ports }: ServiceEndpoint,
): Promise<number | undefined> {
  if (address === undefined || protocol !== 'tcp') return undefined;
  for (const port of ports.toSorted((a, b) => a - b))
    if ((await probeTcp(client, address, [port])) === undefined) return port;
  return undefined;
}

/**
 * Looks for a bound socket, because a UDP server responds only to requests in its own protocol.
 * @returns the problem, or undefined if a socket is bound to the address
 * @throws LabError if the sockets cannot be listed
 */
async function probeUdp(server: GuestScriptRunner, address: string, ports: readonly number[]) {
  const [result] = await server.run([quoteArgv(listeningSocketsArgv)]);
  const { code, stdout, stderr } = assertDefined(result, 'a list of sockets');
  if (code !== 0) throw new LabError(stderr.trim());
  const isBound = parseListeningSockets(stdout).some(
    (socket) => socket.protocol === 'udp' && ports.includes(socket.port) && isBoundTo(socket, address),
  );
  return isBound ? undefined : 'no UDP socket is bound to this address';
}

/**
 * Tests whether a server is reachable. Does nothing unless its resources are active, because connecting to an
 * unassigned address would use up the full timeout.
 * @param getShell - returns the shell of a guest or of the first host, which acts as the client
 * @returns undefined unless the test failed
 */
export async function probeEndpoint(
  lab: Lab,
  endpoint: ServiceEndpoint,
  sample: ClusterSample,
  getShell: (name: string) => GuestScriptRunner,
): Promise<FailedConnection | undefined> {
  const { resources, server, protocol, ports, acceptsAnyGuest } = endpoint;
  const holders = resources.map((id) => listGuestsHoldingResource(sample, id)[0]);
  // Requests arrive at the guest that has the virtual IP.
  const guest = holders.at(-1);
  if (guest === undefined || holders.includes(undefined)) return undefined;
  const getAddress = (name: string) => endpoint.address ?? getGuestByName(lab, name).address;
  const failure = {
    resources,
    server,
    guest,
    endpoint: formatServiceEndpoint({ ...endpoint, address: getAddress(guest) }),
  };
  const probe = (name: string) =>
    protocol === 'tcp'
      ? probeTcp(getShell(lab.firstHost.name), getAddress(name), ports)
      : probeUdp(getShell(name), getAddress(name), ports);
  try {
    const reason = await probe(guest);
    if (reason === undefined) return undefined;
    for (const other of acceptsAnyGuest ? listGuestsByPowerState(sample, 'on') : [])
      if (other !== guest && (await probe(other)) === undefined) return undefined;
    return { ...failure, reason };
  } catch (error) {
    if (!isExpectedFailure(error)) throw error;
    return { ...failure, reason: error.message, isUnknown: true };
  }
}
