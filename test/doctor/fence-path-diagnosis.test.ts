import { expect, test } from 'vitest';
import { diagnoseFindings } from '../../src/api/diagnosis/run-checks.ts';
import { parseMulticastGroupNics } from '../../src/drivers/checks/multicast.ts';
import { type NullRequestResult, diagnoseNullRequest } from '../../src/drivers/fencing/diagnose-request.ts';
import { fenceVirtdDaemonInfo } from '../../src/drivers/fencing/fence-virtd/index.ts';
import type { DoctorFinding } from '../../src/drivers/checks/check.ts';
import { parseCibSeconds } from '../../src/drivers/clusters/pacemaker/fencing/checks.ts';
import { type Guest, scopeLabToHost } from '../../src/config/lab.ts';
import { lab } from '../simulator/world.ts';
import { renderMaddrOutput } from './helpers.ts';

const [from, at] = lab.guests as [Guest, Guest];
const sent = `Reading in key file /etc/cluster/fence_xvm.key into 0x7ffd737bcec0 (4096 max size)
Actual key length = 4096 bytes
Sending to 225.0.0.12 via 127.0.0.1
Sending to 225.0.0.12 via 192.168.77.11
Waiting for connection from XVM host daemon.
`;
const timedOut = `${sent}Timed out waiting for response\nOperation failed\n`;
const passed = `${sent}Issuing TCP challenge
Responding to TCP challenge
TCP Exchange + Authentication done...
Waiting for return value from XVM host
Operation failed
`;
const request = 'Request 0 seqno 4711 domain frederick\nPlain TCP request\n';

/** The client's output and exit code, the fence_virtd log, other known facts and the expected cause. */
const cases: readonly (readonly [string, Partial<NullRequestResult>, string | undefined])[] = [
  ['a working fence path', { output: passed, code: 1, log: request }, undefined],
  ['a working fence path without a daemon log', { output: passed, code: 1, log: undefined }, undefined],
  ['a response from another host', { output: passed, code: 1, log: '' }, 'another-host-answers'],
  ['dom0 receives nothing and has a firewall', { output: timedOut, log: '', onHost: 'firewall' }, 'host-firewall'],
  [
    'the guest blocks outbound requests',
    {
      output: timedOut.replace('Waiting', 'Unable to send packet to 225.0.0.12 via 192.168.77.11\nWaiting'),
      log: '',
      onHost: 'lost',
    },
    'guest-firewall-out',
  ],
  [
    'sending fails only from an unrelated address',
    {
      output: timedOut.replace('Waiting', 'Unable to send packet to 225.0.0.12 via 192.168.77.110\nWaiting'),
      log: '',
      onHost: 'lost',
    },
    'request-lost',
  ],
  [
    'dom0 receives the request but cannot connect back',
    { output: timedOut, log: `${request}Failed to call back` },
    'guest-firewall',
  ],
  ['dom0 receives the request and is still connecting', { output: timedOut, log: request }, 'guest-firewall'],
  [
    'dom0 receives the request but has no route back',
    { output: timedOut, log: `${request}connect: Network is unreachable\nFailed to call back` },
    'no-route',
  ],
  [
    'a key mismatch',
    { output: timedOut, log: 'Hash mismatch:\nPKT = 00\nEXP = 11\nKey mismatch; dropping packet' },
    'keys-differ',
  ],
  [
    'no key, without -k',
    {
      output: `Could not read /etc/cluster/fence_xvm.key; trying without authentication\n${timedOut}`,
      log: 'Hash type not strong enough (0 < 2)',
    },
    'key-missing-in-guest',
  ],
  ['no key, with -k', { output: "Invalid key file: '/k'\nusage: fence_xvm [args]\n" }, 'key-missing-in-guest'],
  [
    'no key, reported only by the daemon',
    { output: timedOut, log: 'Hash type not strong enough (0 < 2)' },
    'key-missing-in-guest',
  ],
  ['no client in the guest', { output: 'sh: 1: fence_xvm: not found\n', code: 127 }, 'fence_xvm-missing'],
  ['a client that crashed', { output: 'Segmentation fault\n', code: 139 }, 'fence_xvm-missing'],
  ['a weaker hash', { output: timedOut, log: 'Hash type not strong enough (1 < 2)' }, 'hash-differs'],
  [
    'a challenge hash mismatch (-C sha1)',
    {
      output: `${sent}Issuing TCP challenge\nHash mismatch:\nInvalid response to challenge\nOperation failed\n`,
      log: request,
    },
    'hash-differs',
  ],
  ['no challenge (-C none)', { output: `${sent}Unknown response (-1)\n`, code: 255, log: request }, 'hash-differs'],
  ['the wrong address family', { output: timedOut, log: 'Ignoring 192.168.77.11: wrong family' }, 'wrong-family'],
  ['a request lost in transit', { output: timedOut, log: '', onHost: 'lost' }, 'request-lost'],
  [
    'a daemon that is not reading its socket',
    { output: timedOut, log: '', onHost: 'waits' },
    'fence_virtd-unresponsive',
  ],
  [
    'a guest without an address',
    { output: 'Sending to 225.0.0.12 via 127.0.0.1\nTimed out waiting for response\nOperation failed\n', log: '' },
    'guest-without-address',
  ],
  [
    'the guest’s port is in use',
    { output: 'Failed to listen: Address already in use\n', code: 255 },
    'guest-port-taken',
  ],
  [
    'the cluster’s fence_xvm holds the port because a firewall drops its request',
    { output: 'Failed to listen: Address already in use\nUnknown response (-1)\n', code: 255, onHost: 'firewall' },
    'host-firewall',
  ],
  [
    'groups{} denies the request',
    { output: passed.replace('Operation failed', 'Permission denied'), code: 3, log: request },
    'denied-by-groups',
  ],
  ['a timeout without a daemon log', { output: timedOut, log: undefined }, 'log-silent'],
  ['an unexpected response', { output: passed.replace('Operation failed\n', ''), code: 0, log: request }, 'no-answer'],
];

const rows = cases.map(([title, result, name]) => ({ title, result, name }));

test.each(rows)('$title', ({ result, name }) => {
  const cause = diagnoseNullRequest(fenceVirtdDaemonInfo, scopeLabToHost(lab), {
    from,
    at,
    output: '',
    code: 1,
    log: '',
    ...result,
  });
  expect(cause?.name).toBe(name);
});

test('the first broken layer is the cause; otherwise health requires a working fence path', () => {
  const finding = (layer: string, state: DoctorFinding['state']): DoctorFinding => ({
    layer,
    state,
    observed: '',
    ...(state === 'broken' ? { cause: { name: layer, message: layer, fix: { message: '', command: '' } } } : {}),
  });
  const diagnose = (...findings: DoctorFinding[]) => diagnoseFindings(findings);
  expect(diagnose(finding('a', 'ok'), finding('b', 'broken'), finding('c', 'broken')).cause?.name).toBe('b');
  expect(diagnose(finding('listener', 'unknown'), finding('path', 'ok'))).toEqual({
    healthy: true,
    message: 'all checks passed',
  });
  expect(diagnose(finding('a', 'ok'), finding('path', 'unknown'))).toEqual({
    healthy: false,
    message: 'no problems found, but these checks could not be completed: path',
  });
});

test('lists the interfaces in a multicast group', () => {
  expect(parseMulticastGroupNics('225.0.0.12', renderMaddrOutput('eth0'))).toEqual(['eth0']);
});

test('parses Pacemaker time values', () => {
  expect(['10s', '2min', '500ms', '30', undefined, '1h', 'PT2M', '10mins'].map(parseCibSeconds)).toEqual([
    10, 120, 0.5, 30, 0, 3600, 120, 600,
  ]);
});
