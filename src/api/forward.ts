import { once, setMaxListeners } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { isInSubnet, parseSubnet, type Subnet } from '../config/addresses.ts';
import type { Lab } from '../config/lab.ts';
import { invalidInput, LabError, getErrorMessage, NotReadyError, UnreachableError } from '../model/errors.ts';
import type { HostName } from '../model/host.ts';
import { toPlainText } from '../util/text.ts';
import { openLabContext } from '../labs/open.ts';
import { loadLabConfig } from '../labs/lab-file.ts';
import { explainErrorIfLabAbsent, createLabNotFoundError } from '../labs/lab-not-found.ts';
import { buildRelayArgv, resetConnection, relayConnection } from './relay.ts';
import { emitNotice, type Session } from '../labs/session.ts';
import { runToExit } from '../util/run-or-throw.ts';
import { type LabContext, assertRealGuests } from '../labs/context.ts';

/** A local TCP port that is forwarded into a lab. */
export interface Forward {
  /** The port on 127.0.0.1. */
  readonly port: number;
  /** The destination, such as `192.168.77.100:80`. */
  readonly to: string;
  /** Closes the port and its connections. */
  readonly close: () => Promise<void>;
}

const command = 'lab forward';

/**
 * Forwards a TCP port on 127.0.0.1 into the lab. Connections are relayed by a host, so the forward survives the
 * loss of any guest. It does not take the lab's lock. Failed connections are reported as session notices.
 * @param port - the local port, or 0 for any free port
 * @param target - `ADDRESS:PORT` or `GUEST:PORT`
 * @throws InvalidInputError if an argument is invalid or the port is in use
 * @throws LabError if the lab is not running
 */
export async function forwardPort(session: Session, port: number | string, target: string): Promise<Forward> {
  const localPort = parsePort(String(port), 0);
  // Reject an invalid target before logging in. It is parsed again below, once the guests' addresses are known.
  parseTarget(loadLabConfig(session), target);
  const context = await openLabContext(session);
  try {
    const [address, targetPort] = parseTarget(context.lab, target);
    await assertCanRelay(context);
    const to = `${address}:${targetPort}`;
    const relay = buildRelayArgv(address, targetPort);
    const clients = new Set<Socket>();
    const closing = new AbortController();
    setMaxListeners(0, closing.signal);
    const relays = new Set<Promise<void>>();
    const server = createServer({ allowHalfOpen: true, noDelay: true }, (client) => {
      // Ignore client connection errors. A `close` event always follows.
      client.on('error', () => {}).once('close', () => clients.delete(client));
      const served = onFirstReachableHost(context, (host) => context.hosts.argv(host, relay, false))
        .then((argv) => (client.destroyed ? undefined : relayConnection(client, argv, closing.signal)))
        .catch((error: unknown) => {
          resetConnection(client);
          emitNotice(session, `cannot connect to ${to}: ${getErrorMessage(error)}`);
        })
        .finally(() => relays.delete(served));
      clients.add(client);
      relays.add(served);
    });
    async function close(): Promise<void> {
      server.close();
      clients.forEach(resetConnection);
      closing.abort();
      await Promise.all(relays);
      await context.hosts.close();
    }
    return { port: await listen(server, localPort), to, close };
  } catch (error) {
    throw await explainErrorIfLabAbsent(context, error).finally(() => context.hosts.close());
  }
}

/** @throws InvalidInputError if the text is not a number from `min` to 65535 */
function parsePort(text: string, min: number): number {
  if (/^\d{1,5}$/.test(text) && Number(text) >= min && Number(text) <= 65_535) return Number(text);
  throw invalidInput(command, `invalid port ${JSON.stringify(text)}: specify a number from ${min} to 65535`);
}

/**
 * Parses `ADDRESS:PORT` or `GUEST:PORT` into an address and a port.
 * @throws InvalidInputError if the target is malformed or outside the lab
 */
function parseTarget({ guests, networks }: Lab, target: string): readonly [string, number] {
  const [, name, port] = /^([^:]+):([^:]+)$/.exec(target) ?? [];
  if (name === undefined || port === undefined)
    throw invalidInput(command, `invalid destination ${JSON.stringify(target)}: specify ADDRESS:PORT or GUEST:PORT`);
  const address = guests.find((guest) => guest.name === name)?.address ?? name;
  const subnets = networks.map(({ subnet }) => subnet);
  if (subnets.some((subnet) => isInSubnet(parseSubnet(subnet) as Subnet, address)))
    return [address, parsePort(port, 1)];
  const guestNames = guests.map((guest) => guest.name).join(', ');
  const expected = `an address in ${subnets.join(' or ')}, or a guest (${guestNames})`;
  throw invalidInput(command, `unknown destination ${JSON.stringify(name)}: specify ${expected}`);
}

/** @throws LabError if the host is simulated, Perl is missing, or the lab does not exist */
async function assertCanRelay(context: LabContext): Promise<void> {
  assertRealGuests(context, command, 'has no ports to forward');
  await onFirstReachableHost(context, async (name) => {
    const { code, stderr } = await runToExit(context.hosts.host(name), ['perl', '-MIO::Socket::INET', '-e', '1']);
    if (code !== 0)
      throw new LabError(`${command} requires Perl on ${name}: ${toPlainText(stderr)}`, `install Perl on ${name}`);
  });
  if (context.lab.existing.length === 0) throw await createLabNotFoundError(context);
}

/**
 * Runs `work` on the first host that responds.
 * @throws the last host's error if none responds
 */
async function onFirstReachableHost<T>(
  { lab, unreachableHosts }: LabContext,
  work: (host: HostName) => Promise<T>,
): Promise<T> {
  const names = lab.hosts
    .map(({ name }) => name)
    .toSorted((a, b) => Number(unreachableHosts.has(a)) - Number(unreachableHosts.has(b)));
  let failure: unknown;
  for (const name of names) {
    try {
      return await work(name);
    } catch (error) {
      if (!(error instanceof NotReadyError || error instanceof UnreachableError)) throw error;
      failure = error;
    }
  }
  throw failure;
}

/**
 * Starts listening on 127.0.0.1 and returns the bound port.
 * @throws InvalidInputError if the port cannot be bound
 */
async function listen(server: Server, port: number): Promise<number> {
  try {
    await once(server.listen(port, '127.0.0.1'), 'listening');
    return (server.address() as AddressInfo).port;
  } catch (error) {
    const reasons: Readonly<Record<string, string>> = {
      EADDRINUSE: 'the port is already in use',
      EACCES: 'privileged ports require root',
    };
    const reason = reasons[(error as NodeJS.ErrnoException).code ?? ''] ?? getErrorMessage(error);
    throw invalidInput(
      command,
      `cannot listen on 127.0.0.1:${port}: ${reason}`,
      'choose another port, or use 0 for any free port',
    );
  }
}
