import { describe, expect, test } from 'vitest';
import {
  type FailingServer,
  findFailingServer,
  identifyServer,
} from '../../../../src/experiment/observer/evidence/failing-server.ts';
import type { Violation } from '../../../../src/experiment/history/violation.ts';
import { filesystemXml, groupXml, parseCibResources, primitiveXml, unitXml } from '../../clusters/cib-fixture.ts';
import { httpdEndpoint } from '../network-facts.ts';
import { buildClusterSample, simulateFault } from '../../verdict/scripted-history.ts';
import { buildViolation } from '../../verdict/records.ts';

test('identifies a server by its units, agents, paths and programs, but not its filesystem', () => {
  const agent = primitiveXml('Cache', 'redis', { options: '-c /etc/valkey/main.conf', pid: '/run/x.pid' });
  const resources = parseCibResources(groupXml('web', filesystemXml + agent + unitXml('p', 'proxy-server')));

  expect(
    identifyServer(resources, [httpdEndpoint, { ...httpdEndpoint, resources: ['db'], programs: ['mysqld'] }]),
  ).toEqual({
    units: ['proxy-server.service'],
    keywords: ['proxy', 'cache', 'redis', 'valkey', 'httpd'],
    programs: ['httpd'],
    paths: ['/etc/valkey/main.conf'],
  });
});

describe('after a fault on a', () => {
  const cluster = { resources: parseCibResources(unitXml('web') + unitXml('db', 'mysql')), endpoints: [] };
  const failedOn = (node: string) => buildViolation('action-failed', { node });

  function findServer(state: string, violations: readonly Violation[], fences = true, message = '') {
    const { history } = simulateFault({ story: { 0: state }, message }, { fences });
    return findFailingServer(history, buildClusterSample(state), violations, cluster);
  }

  test.for<[string, string, Violation[], Partial<FailingServer>]>([
    [
      'an unreachable server is compared with its former node',
      '-A',
      [buildViolation('unreachable')],
      { workingNode: 'a', units: ['httpd.service'] },
    ],
    ['a powered-off node is no reference', 'OA', [buildViolation('unreachable')], { workingNode: undefined }],
    ['a node that also failed is no reference', '--', [failedOn('b'), failedOn('a')], { workingNode: undefined }],
    ['a failed start is compared with the node that took over', '--A', [failedOn('b')], { workingNode: 'c' }],
    [
      'a slow recovery is not compared with another node',
      '-A',
      [buildViolation('downtime')],
      { workingNode: undefined },
    ],
    ['client errors point to the active node', '-A', [buildViolation('read-failed')], { workingNode: 'a' }],
  ])('%s', ([, state, violations, expected]) => {
    expect(findServer(state, violations)).toMatchObject({ node: 'b', ...expected });
  });

  test.for<[string, string, Violation[]]>([
    ['failed fencing', 'A-', [buildViolation('fencing')]],
    ['the scheduler’s decision', '--', [buildViolation('not-running')]],
    [
      'a misplaced virtual IP',
      '-A',
      [buildViolation('not-colocated'), buildViolation('unreachable'), buildViolation('downtime')],
    ],
    ['a failure on a node that is now off', 'OA', [failedOn('a')]],
  ])('no server is examined for %s', ([, state, violations]) => {
    expect(findServer(state, violations)).toBeUndefined();
  });

  test('without Pacemaker, the node that should have taken over or stepped down is examined', () => {
    expect(findServer('--', [buildViolation('not-running')], false)?.node).toBe('b');
    expect(findServer('A-', [buildViolation('not-moved')], false)?.node).toBe('a');
  });

  test('a deliberately stopped unit is not examined', () => {
    expect(findServer('A-', [buildViolation('unhealthy')], false, 'lab fault stop-unit a httpd')?.units).toEqual([
      'mysql.service',
    ]);
  });
});
