import { expect, test } from 'vitest';
import {
  groupIntoServices,
  isSupportingResource,
  listCrashablePrimitives,
} from '../../../src/experiment/clusters/services.ts';
import {
  cloneXml,
  colocationXml,
  filesystemXml,
  groupXml,
  orderXml,
  parseCibResources,
  primitiveXml,
  promotableXml,
  unitXml,
  virtualIpXml,
} from './cib-fixture.ts';
import { ip, web } from '../verdict/scripted-history.ts';
import type { ResourceExpectation } from '../../../src/experiment/history/cluster-state.ts';

/**
 * Returns each service as `ID at ANCHOR: MEMBERS`. The resources web and db accept connections.
 * @param onB - the resources that run on b rather than a
 */
function listServices(
  resources: string,
  constraints: string,
  onB: readonly string[] = [],
  expectations: readonly ResourceExpectation[] = [],
) {
  const services = groupIntoServices(
    parseCibResources(resources, constraints),
    expectations,
    ['web', 'db'],
    ({ id }) => (onB.includes(id) ? 'b' : 'a'),
  );
  return services.map(
    (service) => `${service.id} at ${service.anchor.id}: ${service.resources.map(({ id }) => id).join(' ')}`,
  );
}

const twoServers = unitXml('web') + unitXml('db');
const ping = cloneXml('ping', primitiveXml('p', 'ping'));
const clonedServer = cloneXml('web', unitXml('httpd'));

test.for<[string, string, string, string[]]>([
  [
    'a chain of colocations is one service',
    virtualIpXml() + filesystemXml + unitXml('web'),
    colocationXml('ip', 'fs') + colocationXml('web', 'fs'),
    ['web at web: ip fs web'],
  ],
  [
    'unrelated resources are separate, in configuration order',
    virtualIpXml() + unitXml('web'),
    '',
    ['ip at ip: ip', 'web at web: web'],
  ],
  ['an order does not join two servers', twoServers, orderXml('db', 'web'), ['web at web: web', 'db at db: db']],
  [
    'faults target the primary',
    unitXml('web') + promotableXml('db', primitiveXml('sql')),
    colocationXml('web', 'db'),
    ['db at db: web db'],
  ],
  [
    'faults target a cloned server’s virtual IP',
    clonedServer + virtualIpXml(),
    colocationXml('ip', 'web'),
    ['web at ip: web ip'],
  ],
  [
    'a shared clone does not join two servers',
    twoServers + ping,
    colocationXml('web', 'ping') + colocationXml('db', 'ping'),
    ['web at web: web ping', 'db at db: db'],
  ],
  ['a clone without clients needs no faults of its own', ping + clonedServer, '', ['web at web: ping web']],
  ['a clone with clients is a service', clonedServer + unitXml('db'), '', ['web at web: web', 'db at db: db']],
  ['a lone clone is a service', ping, '', ['ping at ping: ping']],
])('%s', ([, resources, constraints, services]) => {
  expect(listServices(resources, constraints)).toEqual(services);
});

test('colocated servers that run on different nodes need separate faults', () => {
  expect(listServices(twoServers, colocationXml('web', 'db', 'score="5"'), ['db'])).toEqual([
    'web at web: web',
    'db at db: db',
  ]);
});

test('an expectation ties a virtual IP to its server, wherever it runs', () => {
  expect(listServices(virtualIpXml() + unitXml('web'), '', ['ip'], [web, ip])).toEqual(['web at web: ip web']);
});

test('virtual IPs and filesystems only support a server, and cannot crash', () => {
  const resources = parseCibResources(filesystemXml + groupXml('g', virtualIpXml() + unitXml('web')));

  const services = groupIntoServices(resources, [], [], () => 'a');

  expect(resources.map(isSupportingResource)).toEqual([true, false]);
  expect(services.flatMap(listCrashablePrimitives)).toMatchObject([{ id: 'web' }]);
});
