import { describe, expect, test } from 'vitest';
import {
  deriveServiceEndpoints,
  formatServiceEndpoint,
  type GuestNetworkFacts,
} from '../../../src/experiment/observer/endpoints.ts';
import type { ListeningSocket } from '../../../src/experiment/observer/sockets.ts';
import {
  colocationXml,
  filesystemXml,
  groupXml,
  orderXml,
  parseCibResources,
  primitiveXml,
  promotableXml,
  resourceSetXml,
  unitXml,
  virtualIpXml,
} from '../clusters/cib-fixture.ts';
import { buildGuestFacts, buildSocket, httpdEndpoint } from './network-facts.ts';

const derive = (resources: string, constraints: string, ...guests: readonly Partial<GuestNetworkFacts>[]) =>
  deriveServiceEndpoints(parseCibResources(resources, constraints), buildGuestFacts(...guests));

const ipAndUnit = virtualIpXml() + unitXml('web');
const colocated = colocationXml('web', 'ip');
const withIp = { active: ['ip'], addresses: ['10.0.0.9'] };
const withServer = { active: ['web'], sockets: [buildSocket()] };
const withBoth = { ...withIp, ...withServer, active: ['ip', 'web'] };
const underPacemaker = (program: string, startedBy?: string) =>
  buildSocket({ program, startedBy, units: ['pacemaker.service'] });

describe('a server', () => {
  test.for<[string, string, Partial<GuestNetworkFacts>]>([
    ['its unit', unitXml('web'), {}],
    ['its wrapper unit', unitXml('web', 'all'), { wrappers: [{ unit: 'all.service', parts: ['httpd.service'] }] }],
    [
      'its agent’s environment variable',
      primitiveXml('web'),
      { sockets: [buildSocket({ startedBy: 'web', units: [] })] },
    ],
    ['being the only agent', primitiveXml('web'), { sockets: [underPacemaker('httpd')] }],
    [
      'its agent’s name',
      primitiveXml('db', 'mysql') + primitiveXml('web'),
      { active: ['ip', 'db', 'web'], sockets: [underPacemaker('nginx')] },
    ],
  ])('is recognised by %s, and must respond on its virtual IP', ([, servers, facts]) => {
    expect(derive(virtualIpXml() + servers, colocated, { ...withBoth, ...facts })).toMatchObject({
      addresses: [{ resource: 'ip', address: '10.0.0.9' }],
      virtualIpEndpoints: [[{ resources: ['web', 'ip'], address: '10.0.0.9', ports: [80] }]],
      guestEndpoints: [],
      missingColocations: [],
    });
  });

  test.for<[string, string[], ListeningSocket]>([
    ['Pacemaker itself', ['web'], underPacemaker('pacemaker-based')],
    ['an inactive resource', ['web'], underPacemaker('mysqld', 'db')],
    ['either of two agents', ['web', 'db'], underPacemaker('java')],
  ])('is not derived from a socket of %s', ([, active, socket]) => {
    expect(
      derive(primitiveXml('web') + primitiveXml('db', 'mysql'), '', { active, sockets: [socket] }).guestEndpoints,
    ).toEqual([]);
  });

  test.for<[string, Partial<ListeningSocket>[], string]>([
    ['several ports', [{}, { address: '[::]' }, { port: 443 }], '10.0.0.9:80,443'],
    ['loopback only', [{ address: '127.0.0.1' }], '10.0.0.9:80'],
    ['UDP', [{ protocol: 'udp', port: 69 }], '10.0.0.9:69/udp'],
    ['TCP and UDP', [{ protocol: 'udp', port: 69 }, {}], '10.0.0.9:80'],
    ['UDP and a local control port', [{ protocol: 'udp', port: 69 }, { address: '127.0.0.1' }], '10.0.0.9:69/udp'],
  ])('that listens on %s is probed at its group’s virtual IP', ([, sockets, endpoint]) => {
    const { virtualIpEndpoints } = derive(groupXml('g', ipAndUnit), '', {
      ...withIp,
      active: ['g'],
      sockets: sockets.map(buildSocket),
    });

    expect(virtualIpEndpoints).toMatchObject([[{ resources: ['g'] }]]);
    expect(virtualIpEndpoints.flat().map(formatServiceEndpoint)).toEqual([endpoint]);
  });

  test('without a virtual IP is probed on its own node', () => {
    expect(derive(unitXml('web'), '', withServer).guestEndpoints).toEqual([
      { ...httpdEndpoint, resources: ['web'], address: undefined, acceptsAnyGuest: false },
    ]);
  });

  test('does not own a virtual IP that is merely one of its parameters', () => {
    expect(
      derive(primitiveXml('web', 'pgsql', { master_ip: '10.0.0.9' }) + virtualIpXml(), '', withBoth).addresses,
    ).toMatchObject([{ resource: 'ip' }]);
  });
});

describe('an unconstrained virtual IP', () => {
  test('is paired with the server on its node', () => {
    expect(derive(ipAndUnit, '', withBoth)).toMatchObject({
      virtualIpEndpoints: [[httpdEndpoint]],
      expectations: [
        { id: 'ip', with: 'web' },
        { id: 'web', with: undefined },
      ],
      missingColocations: [],
    });
  });

  test('is reported if the server is elsewhere', () => {
    expect(derive(ipAndUnit, '', withIp, withServer).missingColocations).toMatchObject([
      { type: 'not-colocated', resource: 'ip', nodes: ['a'], server: { resource: 'web', nodes: ['b'] } },
    ]);
  });

  test('is not probed if the user unpairs it', () => {
    const derived = deriveServiceEndpoints(parseCibResources(ipAndUnit), buildGuestFacts(withBoth), (expectation) => ({
      ...expectation,
      with: undefined,
    }));

    expect(derived).toMatchObject({ virtualIpEndpoints: [[]], guestEndpoints: [{ resources: ['web'] }] });
  });
});

test.for<[string, string]>([
  ['a chain of colocations', colocationXml('ip', 'fs') + colocationXml('fs', 'web')],
  ['order constraints', orderXml('ip', 'web') + orderXml('fs', 'web')],
  [
    'an ineffective resource set',
    `<rsc_colocation score="INFINITY">${resourceSetXml(['ip', 'fs', 'web'], 'sequential="false"')}</rsc_colocation>`,
  ],
])('given %s, the virtual IP and filesystem belong on the server’s node', ([, constraints]) => {
  const { expectations } = derive(
    filesystemXml + ipAndUnit,
    constraints,
    { ...withIp, active: ['ip', 'fs'] },
    withServer,
  );

  expect(expectations.map((expectation) => expectation.with)).toEqual(['web', 'web', undefined]);
});

describe('the expectation for a promotable server', () => {
  const resources = promotableXml('db', primitiveXml('sql')) + virtualIpXml();
  const colocateWithDb = (id: string) => colocationXml(id, 'db', 'score="5"');
  const primary = { active: ['db'], sockets: [buildSocket({ port: 5432, startedBy: 'sql' })] };

  test('includes its replicas and its virtual IP, even if that is currently on a replica', () => {
    expect(derive(resources, colocateWithDb('ip'), primary, withIp).expectations).toMatchObject([
      { id: 'db', replicaPorts: [5432], needsSuccessor: true },
      { id: 'ip', with: 'db', replicaPorts: undefined, needsSuccessor: undefined },
    ]);
  });

  test('excludes a second virtual IP that is on a replica', () => {
    const withSecond = { ...primary, active: ['db', 'second'], addresses: ['10.0.0.8'] };

    const { expectations } = derive(
      resources + virtualIpXml('second', '10.0.0.8'),
      colocateWithDb('ip') + colocateWithDb('second'),
      withSecond,
      withIp,
    );

    expect(expectations.map((expectation) => expectation.with)).toEqual([undefined, undefined, 'db']);
  });
});
