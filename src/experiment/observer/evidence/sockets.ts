import type { Host } from '../../../model/host.ts';
import { sh } from '../../../model/sh.ts';
import { runOrThrow } from '../../../util/run-or-throw.ts';
import type { ServiceEndpoint } from '../endpoints.ts';
import { isBoundTo, listeningSocketsArgv, parseListeningSockets } from '../sockets.ts';
import type { FailureEvidence } from '../../history/evidence.ts';
import firewallRules from './firewall-rules.sh';

const maxQuotedRules = 2;

/**
 * Finds out why a server is unreachable: either it does not listen on its endpoint, or a firewall is in the way.
 * @param address - the address at which it should be reachable
 * @throws LabError
 */
export async function readSocketEvidence(
  node: Host,
  { server, programs, protocol, ports }: ServiceEndpoint,
  address: string,
): Promise<readonly FailureEvidence[]> {
  const own = parseListeningSockets((await runOrThrow(node, listeningSocketsArgv)).stdout).filter(
    (socket) => socket.protocol === protocol && programs.includes(socket.program),
  );
  if (own.some((socket) => ports.includes(socket.port) && isBoundTo(socket, address))) {
    const { stdout } = await runOrThrow(node, sh(firewallRules));
    const rules = stdout.match(/\S.*\b(drop|reject)\b.*/gi)?.slice(0, maxQuotedRules);
    return rules ? [{ type: 'firewall', node: node.name, rules }] : [];
  }
  const ipv4 = own.filter((socket) => !socket.address.startsWith('['));
  // The port is only of interest if it is the wrong one.
  const sockets = (ipv4.length > 0 ? ipv4 : own).map((socket) =>
    ports.includes(socket.port) ? socket.address : `${socket.address}:${socket.port}`,
  );
  return [{ type: 'sockets', node: node.name, server, sockets: [...new Set(sockets)].toSorted() }];
}
