import type { Socket } from 'node:net';
import type { Readable, Writable } from 'node:stream';
import { hasExited, killProcessGroup, startProgram } from '../hosts/programs.ts';
import { LabError } from '../model/errors.ts';
import type { Argv } from '../model/host.ts';
import { toInlineScript } from '../model/sh.ts';
import { toPlainText } from '../util/text.ts';
import relayProgram from './relay.pl';

/* Handles a single `lab forward` connection. See relay.pl for the other end and the frame format. */

/** How long the relay has to deliver the data that a client sent before resetting its connection. */
const drainTimeoutMs = 5000;

/** Returns the command that connects to a TCP port from a host. */
export const buildRelayArgv = (address: string, port: number): Argv => [
  'perl',
  '-e',
  toInlineScript(relayProgram),
  address,
  String(port),
];

/** Closes a connection so that the client sees an error. */
export function resetConnection(client: Socket): void {
  // Node rejects a reset while a shutdown is in progress.
  if (client.writableEnded && !client.writableFinished) client.destroy();
  else if (!client.destroyed) client.resetAndDestroy();
}

function encodeFrame(bytes: Buffer): Buffer {
  const length = Buffer.alloc(4);
  length.writeUInt32BE(bytes.length);
  return Buffer.concat([length, bytes]);
}

/** Writes the bytes and resolves to whether the write succeeded. */
const write = (to: Writable, bytes: Buffer) => new Promise<boolean>((done) => to.write(bytes, (error) => done(!error)));

/** Forwards the client's data to the relay. Resolves to whether the client closed its side cleanly. */
function pipeToRelay(client: Socket, relay: Writable): Promise<boolean> {
  client.on('data', (bytes: Buffer) => {
    client.pause();
    void write(relay, encodeFrame(bytes)).then((isWritten) => isWritten && client.resume());
  });
  async function end(): Promise<boolean> {
    // Node mistakes a reset that immediately follows data for a clean close. An empty write tells them apart.
    const isClean = client.writableEnded || (await write(client, Buffer.alloc(0)));
    return isClean && write(relay, encodeFrame(Buffer.alloc(0)));
  }
  // The client may have closed its side while the host connection was being set up.
  if (client.readableEnded) return end();
  return new Promise((done) => client.once('close', () => done(false)).once('end', () => done(end())));
}

type ConnectionState = 'connecting' | 'open' | 'ended';

/** Forwards the server's data to the client until the relay exits. Resolves to the last state reached. */
async function pipeToClient(relay: Readable, client: Socket, onOpen: () => void): Promise<ConnectionState> {
  let state: ConnectionState = 'connecting';
  let buffered = Buffer.alloc(0);
  for await (const bytes of relay as AsyncIterable<Buffer>) {
    const start = state === 'connecting' ? bytes.indexOf('+') + 1 : 0;
    if (state === 'connecting' && start === 0) {
      // Do not deliver a request long after its client has given up.
      if (client.readableEnded) resetConnection(client);
      continue;
    }
    if (state === 'connecting') {
      state = 'open';
      onOpen();
    }
    buffered = Buffer.concat([buffered, bytes.subarray(start)]);
    while (buffered.length >= 4 && buffered.length >= 4 + buffered.readUInt32BE()) {
      const data = buffered.subarray(4, 4 + buffered.readUInt32BE());
      buffered = buffered.subarray(4 + data.length);
      if (data.length > 0) await write(client, data);
      else {
        state = 'ended';
        client.end();
      }
    }
  }
  return state;
}

/**
 * Connects a client to relay.pl until both directions are closed or either side resets the connection.
 * @param signal - kills the relay when aborted
 * @throws LabError if relay.pl could not connect
 */
export async function relayConnection(client: Socket, argv: Argv, signal?: AbortSignal): Promise<void> {
  const relay = startProgram(argv);
  let stderr = '';
  relay.stderr.on('data', (chunk: Buffer) => (stderr = (stderr + chunk.toString()).slice(-1000)));
  const sent = pipeToRelay(client, relay.stdin);
  const abort = () => !hasExited(relay) && killProcessGroup(relay.pid);
  signal?.addEventListener('abort', abort);
  let isOpen = false;
  const forwardReset = () => {
    if (!isOpen) return abort();
    // The relay resets the server connection at EOF on stdin, but never reaches EOF if the server stops reading.
    relay.stdin.end();
    setTimeout(abort, drainTimeoutMs).unref();
  };
  client.once('close', (hadError) => {
    // Even after both directions close cleanly, the server may still have data left to read.
    if (hadError || !client.readableEnded || !client.writableFinished) forwardReset();
    else void sent.then((isClean) => isClean || forwardReset());
  });
  const received = pipeToClient(relay.stdout, client, () => (isOpen = true));
  const [state, { exitCode }] = await Promise.all([received, relay]);
  signal?.removeEventListener('abort', abort);
  if (state === 'connecting' && !client.destroyed)
    throw new LabError(toPlainText(stderr) || 'the host closed the connection');
  if (state !== 'ended' || exitCode !== 0) resetConnection(client);
}
