import { getGuestByName, type Lab } from '../../config/lab.ts';
import { listGuestNics } from '../../config/networks.ts';
import { isExpectedFailure } from '../../model/errors.ts';
import type { GuestScriptRunner } from '../clusters/inspection.ts';
import type { ClusterSample, DisconnectedReplica } from '../history/fault-history.ts';
import type { ResourceExpectation } from '../history/cluster-state.ts';

/*
 * Checks that replicas follow their primary. This works for any protocol, since all need a persistent connection.
 */

/**
 * Checks for a connection to one of these addresses that has one of these ports at either end.
 * @param sockets - the output of `ss -Htn state established`
 */
export function hasTcpConnection(sockets: string, addresses: readonly string[], ports: readonly number[]): boolean {
  // Each line ends with the local and peer addresses: `10.0.0.1:5432 10.0.0.2:40001` or `[::ffff:10.0.0.2]:40001`.
  return [...sockets.matchAll(/:(\d+)\s+(?:\[::ffff:)?([\d.]+)\]?:(\d+)/g)].some(
    ([, localPort, peer = '', peerPort]) =>
      addresses.includes(peer) && [localPort, peerPort].some((port) => ports.includes(Number(port))),
  );
}

/**
 * Returns the replicas that are not connected to a resource's active instance.
 * @param primary - the active instance's guest
 */
export async function readDisconnectedReplicas(
  lab: Lab,
  { id, replicaPorts = [] }: ResourceExpectation,
  sample: ClusterSample,
  primary: GuestScriptRunner,
): Promise<readonly DisconnectedReplica[]> {
  const replicas = Object.keys(sample.guests).filter((guest) => sample.guests[guest]?.resources[id]?.isReplica);
  if (replicas.length === 0) return [];
  const unknown = (reason: string): readonly DisconnectedReplica[] => [
    { resource: id, guest: primary.name, primary: primary.name, error: reason },
  ];
  try {
    const [sockets] = await primary.run(['ss -Htn state established']);
    if (sockets?.code !== 0) return unknown(sockets?.stderr.trim() ?? '');
    return replicas.flatMap((guest) => {
      const addresses = listGuestNics(lab, getGuestByName(lab, guest)).map(({ address }) => address);
      if (hasTcpConnection(sockets.stdout, addresses, replicaPorts)) return [];
      return { resource: id, guest, primary: primary.name };
    });
  } catch (error) {
    if (!isExpectedFailure(error)) throw error;
    return unknown(error.message);
  }
}
