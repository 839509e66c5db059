import { describe, expect, test } from 'vitest';
import { parseCrmMon } from '../../../../src/drivers/clusters/pacemaker/crm-mon.ts';
import { listReplicaProblems } from '../../../../src/drivers/clusters/pacemaker/diagnosis/replicas.ts';
import { capturedVersions, readCaptured } from './captured.ts';

type Edit = (xml: string) => string;

const setScore =
  (value: string, resource = 'db'): Edit =>
  (xml) =>
    xml.replace(
      '<node_attributes>',
      `$&<node name="n2"><attribute name="master-${resource}" value="${value}"/></node>`,
    );
const setOnNode =
  (node: string, name: string, value: boolean): Edit =>
  (xml) =>
    xml.replace(new RegExp(`(<node name="${node}".* ${name}=)"\\w+"`), `$1"${String(value)}"`);
const setRole =
  (from: string, to: string): Edit =>
  (xml) =>
    xml.replace(`role="${from}"`, `role="${to}"`);
const addBan =
  (weight: number): Edit =>
  (xml) =>
    xml.replace('<bans>', `$&<ban id="b" resource="db-clone" node="n2" weight="${weight}" promoted-only="true"/>`);
const waitForAYear: Edit = (xml) => xml.replace(/(<last_update time="[^"]*) 2027"/, '$1 2028"');

describe.for(capturedVersions)('with Pacemaker %s, and db just promoted on n1', (version) => {
  const parse = (...edits: readonly Edit[]) =>
    parseCrmMon(edits.reduce((xml, edit) => edit(xml), readCaptured(version, 'degraded.xml')));
  const listProblems = (edits: readonly Edit[]) =>
    listReplicaProblems(parse(...edits), 'n1', false).map(({ severity }) => severity);

  test.for<[string, Edit[]]>([
    ['has no score yet', []],
    ['has had no score for a long time', [waitForAYear]],
    ['has a score for another resource', [setScore('10', 'other')]],
    ['has a negative score', [setScore('-1')]],
    ['has had a negative score for a long time', [setScore('-INFINITY'), waitForAYear]],
    ['has no score, on a node that is merely disfavoured', [addBan(-50)]],
  ])('the cluster is unhealthy if the replica %s', ([, edits]) => {
    expect(listProblems(edits)).toEqual(['pending']);
  });

  test.for<[string, Edit]>([
    ['the replica has a score', setScore('10')],
    ['the replica has a score of 0', setScore('0')],
    ['no replica runs', setRole('Unpromoted', 'Stopped')],
    ['both nodes are promoted', setRole('Unpromoted', 'Promoted')],
    ['there is no primary', setRole('Promoted', 'Unpromoted')],
    ['the replica is going into standby', setOnNode('n2', 'standby', true)],
    ['the replica is due to be fenced', setOnNode('n2', 'unclean', true)],
    ['the primary is lost', setOnNode('n1', 'online', false)],
    ['a constraint forbids promoting the replica', addBan(-1_000_000)],
    ['the clone is unmanaged', (xml) => xml.replaceAll('managed="true"', 'managed="false"')],
  ])('there is none if %s', ([, edit]) => {
    expect(listProblems([edit])).toEqual([]);
  });

  test('the message names the nodes', () => {
    expect(listReplicaProblems(parse(), 'n1', false)[0]?.message).toBe(
      'no db-clone replica can take over from n1: the agent has set no usable promotion score on n2',
    );
  });

  test('once a score is overdue, the message says how to accept that', () => {
    expect(listReplicaProblems(parse(waitForAYear), 'n1', false)[0]?.message).toContain(
      'add no-promotable-replica to cluster.accept',
    );
  });

  test('an accepted risk is only a warning', () => {
    expect(listReplicaProblems(parse(), 'n1', true)).toMatchObject([{ severity: 'warning' }]);
  });
});
