import { expect, test } from 'vitest';
import { findBlindSpots, parseWrapperUnit } from '../../../src/experiment/observer/blind-spots.ts';
import type { GuestNetworkFacts } from '../../../src/experiment/observer/endpoints.ts';
import type { ListeningSocket } from '../../../src/experiment/observer/sockets.ts';
import { parseCibResources, unitXml, virtualIpXml } from '../clusters/cib-fixture.ts';
import { buildGuestFacts, buildSocket, httpdEndpoint } from './network-facts.ts';

test.for<[string, string[] | undefined]>([
  ['SubState=running\nConsistsOf=a.service\n', undefined],
  ['SubState=exited\nConsistsOf=\n', []],
  ['ConsistsOf=a.service b.service\nSubState=exited\n', ['a.service', 'b.service']],
])('a unit with %j wraps %j', ([properties, parts]) => {
  expect(parseWrapperUnit('all.service', properties)).toEqual(parts && { unit: 'all.service', parts });
});

const resources = parseCibResources(virtualIpXml() + unitXml('web', 'all'));
const addresses = [{ resource: 'ip', address: '10.0.0.9' }];
const buildFacts = (facts: Partial<GuestNetworkFacts> = {}) => buildGuestFacts({}, { active: ['ip', 'web'], ...facts });
const namesHttpd = expect.stringContaining('httpd.service') as string;

test('a probed service has no blind spot', () => {
  expect(findBlindSpots(resources, buildFacts(), addresses, [httpdEndpoint])).toEqual([]);
});

test('an inactive resource has no blind spot', () => {
  expect(findBlindSpots(resources, buildFacts({ active: [] }), [], [])).toEqual([]);
});

test('a wrapper unit is a blind spot, and the hint names the real server', () => {
  const facts = buildFacts({ wrappers: [{ unit: 'all.service', parts: ['httpd.service'] }], sockets: [buildSocket()] });

  expect(findBlindSpots(resources, facts, addresses, [httpdEndpoint])).toMatchObject([
    { type: 'blind-spot', resource: 'web', hint: namesHttpd },
  ]);
});

test.for<[string, ListeningSocket[], string | undefined]>([
  ['only sshd', [], undefined],
  ['a loopback server', [buildSocket({ address: '127.0.0.1' })], undefined],
  ['an unmanaged server', [buildSocket()], namesHttpd],
])('a virtual IP with %s is a blind spot', ([, sockets, hint]) => {
  expect(
    findBlindSpots(resources, buildFacts({ sockets }), addresses, [{ ...httpdEndpoint, address: '10.0.0.8' }]),
  ).toMatchObject([{ type: 'blind-spot', resource: 'ip', hint }]);
});

test('a virtual IP that the host cannot reach is a blind spot', () => {
  expect(findBlindSpots(resources, buildFacts(), [], [])).toMatchObject([{ type: 'blind-spot', resource: 'ip' }]);
});
