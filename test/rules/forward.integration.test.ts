import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { buildRelayArgv, resetConnection, relayConnection } from '../../src/api/relay.ts';
import type { Argv } from '../../src/model/host.ts';
import { tcpCloseCases, tcpPeer } from './tcp-close-cases.ts';

/* A forwarded port behaves as a direct connection does. */

function startPeer(args: string) {
  const peer = execa('perl', ['-e', tcpPeer, ...args.split(' ')], { reject: false });
  onTestFinished(() => void peer.kill());
  return peer;
}

/** Forwards a port as `lab forward` does, with the relay on this machine. */
async function forward(port: number, signal?: AbortSignal, relay = (argv: Argv) => argv) {
  const connections: Promise<void>[] = [];
  const server = createServer({ allowHalfOpen: true }, (client) => {
    client.on('error', () => {});
    const connection = relayConnection(client, relay(buildRelayArgv('127.0.0.1', port)), signal);
    connection.catch(() => resetConnection(client));
    connections.push(connection);
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { port: (server.address() as AddressInfo).port, ended: () => Promise.all(connections) };
}

async function startServer(actions: string) {
  const server = startPeer(`listen 0 ${actions}`);
  const port = Number(String(await once(server.stdout, 'data')).split('\n')[0]);
  return { port, output: async () => (await server).stdout.replace(/.*\n?/, '') };
}

async function observeConnection(clientActions: string, serverActions: string, isForwarded: boolean) {
  const server = await startServer(serverActions);
  const relay = isForwarded ? await forward(server.port) : undefined;
  const client = await startPeer(`connect 127.0.0.1 ${(relay ?? server).port} ${clientActions}`);
  const observed = { client: client.stdout, server: await server.output() };
  await relay?.ended();
  return observed;
}

test.for(tcpCloseCases)(
  '%s: both sides see the same as on a direct connection',
  async ([, clientActions, serverActions]) => {
    const direct = await observeConnection(clientActions, serverActions, false);

    expect(direct.client + direct.server).toMatch(/bytes/);
    expect(await observeConnection(clientActions, serverActions, true)).toEqual(direct);
  },
);

test('data sent before a reset arrives, even if the link to the relay is slow', async () => {
  const server = await startServer('greet drain');
  const slowPipe = `perl -e 'while (sysread STDIN, $_, 99) { select undef, undef, undef, 0.2; syswrite STDOUT, $_ }'`;
  const { port } = await forward(server.port, undefined, (argv) => ['sh', '-c', `${slowPipe} | "$@"`, 'sh', ...argv]);

  await startPeer(`connect 127.0.0.1 ${port} hear greet reset`);

  expect(await server.output()).toBe('1 bytes, then a reset');
});

test('stopping lab forward resets both sides', async () => {
  const server = await startServer('greet drain');
  const controller = new AbortController();
  const { port } = await forward(server.port, controller.signal);
  const client = startPeer(`connect 127.0.0.1 ${port} hear drain`);
  await once(client.stdout, 'data');

  controller.abort();

  expect([(await client).stdout, await server.output()]).toEqual([
    'heard\n0 bytes, then a reset',
    '0 bytes, then a reset',
  ]);
});

test('a closed port resets the client, and lab reports why', async () => {
  const server = await startServer('close');
  await startPeer(`connect 127.0.0.1 ${server.port} drain`);
  await server.output();
  const { port, ended } = await forward(server.port);

  expect((await startPeer(`connect 127.0.0.1 ${port} drain`)).stdout).toBe('0 bytes, then a reset');
  await expect(ended()).rejects.toThrow('Connection refused');
});
