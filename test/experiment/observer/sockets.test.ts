import { expect, test } from 'vitest';
import { isBoundTo, isLoopbackSocket, parseListeningSockets } from '../../../src/experiment/observer/sockets.ts';
import { buildSocket } from './network-facts.ts';

test('parses each socket with its owner', () => {
  const output = [
    'tcp [::1]:80 nginx web 0::/system.slice/pacemaker.service ',
    'udp 127.0.0.53%lo:53 dnsmasq - 1:cpu:/ 0::/system.slice/dns.service/worker ',
    '',
  ].join('\n');

  expect(parseListeningSockets(output)).toEqual([
    { protocol: 'tcp', address: '[::1]', port: 80, program: 'nginx', startedBy: 'web', units: ['pacemaker.service'] },
    { protocol: 'udp', address: '127.0.0.53', port: 53, program: 'dnsmasq', units: ['dns.service'] },
  ]);
});

test('ignores UDP clients, which have ephemeral ports', () => {
  expect(parseListeningSockets('udp *:32767 x -\nudp *:32768 x -\ntcp *:40000 x -').map(({ port }) => port)).toEqual([
    32_767, 40_000,
  ]);
});

test.for<[string, boolean, boolean]>([
  ['0.0.0.0', true, false],
  ['*', true, false],
  ['10.0.0.9', true, false],
  ['[::ffff:10.0.0.9]', true, false],
  ['10.127.0.9', false, false],
  ['[::]', false, false],
  ['127.0.1.1', false, true],
  ['[::ffff:127.0.0.1]', false, true],
  ['[::1]', false, true],
])('a socket on %s serves 10.0.0.9: %s, and is loopback: %s', ([address, isBound, isLoopback]) => {
  expect(isBoundTo(buildSocket({ address }), '10.0.0.9')).toBe(isBound);
  expect(isLoopbackSocket(buildSocket({ address }))).toBe(isLoopback);
});
