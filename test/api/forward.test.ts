import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { forwardPort } from '../../src/api/forward.ts';
import relayProgram from '../../src/api/relay.pl';
import { asArgument } from '../../src/model/sh.ts';

/* test/real/containers/loop.test.ts forwards a port of a real lab. */

test.for([
  ['http', 'molly:80', 'found "http", expected a port from 0 to 65535'],
  ['65536', 'molly:80', 'expected a port from 0 to 65535'],
  ['8080', 'molly', 'found "molly", expected ADDRESS:PORT or GUEST:PORT'],
  ['8080', 'molly:0', 'expected a port from 1 to 65535'],
  ['8080', 'moly:80', 'found "moly", expected an address in 192.168.77.0/24, or a guest: molly, frederick'],
  ['8080', '127.0.0.1:22', 'expected an address in 192.168.77.0/24'],
  ['8080', '192.168.77.255:80', 'expected an address in 192.168.77.0/24'],
] as const)('refuses lab forward %s %s', async ([port, target, message]) => {
  await expect(forwardPort({}, port, target)).rejects.toMatchObject({
    exitCode: 2,
    message: expect.stringContaining(message),
  });
});

const relay = (port: number) => ['-e', asArgument(relayProgram), '127.0.0.1', String(port)];

async function listening() {
  const server = createServer({ allowHalfOpen: true }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return { server, port: (server.address() as AddressInfo).port };
}

test('the relay carries much data both ways, and the end of the input', async () => {
  const { server, port } = await listening();
  server.on('connection', (socket) => socket.pipe(socket));
  const input = '0123456789'.repeat(500_000);

  const { stdout } = await execa('perl', relay(port), { input });

  expect(stdout === `+${input}`).toBe(true);
});

test('the relay ends when lab is gone, also if the server stays silent', async () => {
  const { server, port } = await listening();
  const running = execa('perl', relay(port), { reject: false });
  const [socket] = (await once(server, 'connection')) as [Socket];
  await once(running.stdout, 'data');

  running.stdin.end();
  running.stdout.destroy();

  expect((await running).signal).toBe('SIGTERM');
  expect(await text(socket)).toBe('');
});

test('the relay tells at once that a port is closed', async () => {
  const { server, port } = await listening();
  await once(server.close(), 'close');

  const ended = await execa('perl', relay(port), { reject: false });

  expect(ended).toMatchObject({ stdout: '', stderr: 'Connection refused', failed: true });
});
