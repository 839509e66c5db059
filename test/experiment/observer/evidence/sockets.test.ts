import { expect, test } from 'vitest';
import { readSocketEvidence } from '../../../../src/experiment/observer/evidence/sockets.ts';
import { fakeGuests } from './fake-guests.ts';
import { httpdEndpoint } from '../network-facts.ts';

function readEvidence(listeners: string, firewall: string) {
  const guests = fakeGuests(({ line }) => (line.includes('list-listeners.sh') ? listeners : firewall));
  return readSocketEvidence(guests.host('b'), httpdEndpoint, '10.0.0.9');
}

test.for<[string, string, string[]]>([
  ['loopback', 'tcp 127.0.0.1:80 httpd -\ntcp 127.0.0.1:80 httpd -\ntcp [::1]:80 httpd -', ['127.0.0.1']],
  ['IPv6', 'tcp [::]:80 httpd -', ['[::]']],
  ['the wrong port', 'tcp 0.0.0.0:8080 httpd -', ['0.0.0.0:8080']],
  ['no TCP port', 'udp *:80 httpd -\ntcp *:22 sshd -', []],
])('reports the sockets of a server that listens on %s', async ([, listeners, sockets]) => {
  expect(await readEvidence(listeners, 'policy drop')).toEqual([
    { type: 'sockets', node: 'b', server: 'httpd', sockets },
  ]);
});

test('quotes up to two blocking firewall rules if the server listens on its endpoint', async () => {
  const firewall = '  tcp dport 22 accept\n  tcp dport 80 drop\n-A INPUT -j REJECT\n-P INPUT DROP';

  expect(await readEvidence('tcp *:80 httpd -', firewall)).toEqual([
    { type: 'firewall', node: 'b', rules: ['tcp dport 80 drop', '-A INPUT -j REJECT'] },
  ]);
});

test('blames neither the server nor an open firewall', async () => {
  expect(await readEvidence('tcp *:80 httpd -', '-P INPUT ACCEPT')).toEqual([]);
});
