import { expect, test } from 'vitest';
import { createSshError } from '../../src/hosts/ssh-error.ts';
import { UnreachableError } from '../../src/model/errors.ts';
import { getSshLogin, parseHostLocation, formatHostLocation } from '../../src/labs/host-location.ts';

test('a guest whose host key has changed counts as unreachable, and the hint restores its key', () => {
  const stderr = `@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@
@    WARNING: REMOTE HOST IDENTIFICATION HAS CHANGED!     @
The fingerprint for the ED25519 key sent by the remote host is
SHA256:Jm3Dabc.
Offending ED25519 key in /var/lib/cluster-lab/lolcats/known_hosts:1
Host key for 192.168.77.11 has changed and you have requested strict checking.
Host key verification failed.`;
  const error = createSshError('molly', stderr, 255);
  expect(error).toBeInstanceOf(UnreachableError);
  expect(String(error.explain())).toMatch(/molly: its SSH host key has changed.*\n.*run: lab down && lab up$/);
});

test.each([
  ['ssh://xen_dom0', { destination: 'xen_dom0' }],
  ['ssh://dom0/', { destination: 'dom0' }],
  ['ssh://adm-1@rack#3+left:2222/', { destination: 'adm-1@rack#3+left', port: 2222 }],
])('%s may be an alias in ~/.ssh/config', (url, login) => {
  expect(parseHostLocation(url, '--host')).toEqual({ is: 'ssh', ...login });
});

test.each([
  ['qemu:///system', undefined],
  ['qemu+ssh://root@server/system', { destination: 'root@server' }],
  ['qemu+ssh://server:2222/system', { destination: 'server', port: 2222 }],
  ['qemu+ssh://root@[fe80::1]/system', { destination: 'root@fe80::1' }],
])('%s is the user’s own libvirt', (url, login) => {
  const location = parseHostLocation(url, '--host');
  expect(location).toEqual({ is: 'libvirt', ...login });
  expect(getSshLogin(location)).toEqual(login);
  expect(parseHostLocation(formatHostLocation(location), '--host')).toEqual(location);
});

test('a libvirt that lab cannot use is refused', () => {
  for (const text of ['qemu:///session', 'qemu+tcp://server/system', 'qemu+ssh://server', 'qemu+ssh:///system'])
    expect(() => parseHostLocation(text, '--host'), text).toThrow('qemu+ssh://[user@]host[:port]/system');
});

test('a destination is never interpreted as an ssh option', async () => {
  for (const text of [
    'ssh://-oProxyCommand=reboot',
    'ssh://-l@host',
    'ssh://a@-h',
    'ssh://-F.x@host',
    'qemu+ssh://-l@host/system',
  ]) {
    expect(() => parseHostLocation(text, '--host'), text).toThrow('specify local, sandbox, ssh://');
  }
});

test('the hint for a changed host key never contains a command supplied by a guest', () => {
  const stderr = "REMOTE HOST IDENTIFICATION HAS CHANGED\nHost key for x';reboot;' has changed\n";
  const { hint } = createSshError('molly', stderr, 255);
  expect(hint).toContain(String.raw`ssh-keygen -R 'x'\'';reboot;'\'''`);
});
