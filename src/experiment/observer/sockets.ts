import { sh } from '../../model/sh.ts';
import listListenersScript from './list-listeners.sh';

/** A socket on which a process in a guest accepts requests. */
export interface ListeningSocket {
  readonly protocol: 'tcp' | 'udp';
  /** As printed by ss(8), without the interface: `0.0.0.0`, `*` or `[::1]`. */
  readonly address: string;
  readonly port: number;
  readonly program: string;
  /** The primitive whose agent started the process, if known. */
  readonly startedBy?: string;
  /** The systemd units that contain the process. */
  readonly units: readonly string[];
}

/** The command that produces the input for `parseListeningSockets`. */
export const listeningSocketsArgv = sh(listListenersScript);

/** UDP clients look like servers, except that their ports come from net.ipv4.ip_local_port_range (ip(7)). */
const firstEphemeralPort = 32_768;

export function parseListeningSockets(output: string): readonly ListeningSocket[] {
  return output.split('\n').flatMap((line) => {
    const [protocol, local = '', program = '', resource, ...cgroups] = line.split(' ');
    const port = Number(local.replace(/.*:/, ''));
    if (protocol !== 'tcp' && (protocol !== 'udp' || port >= firstEphemeralPort)) return [];
    const units = cgroups.flatMap((path) => path.split('/')).filter((name) => name.endsWith('.service'));
    const address = local.replace(/(%.*)?:\d+$/, '');
    return { protocol, address, port, program, startedBy: resource === '-' ? undefined : resource, units };
  });
}

/** Checks whether a socket receives the packets that are sent to an IPv4 address. */
export const isBoundTo = (socket: ListeningSocket, address: string): boolean =>
  ['0.0.0.0', '*', address, `[::ffff:${address}]`].includes(socket.address);

export const isLoopbackSocket = ({ address }: ListeningSocket): boolean => /^(\[::ffff:)?127\.|^\[::1]$/.test(address);
