import { describe, expect, test } from 'vitest';
import { parseCrmMon } from '../../../../src/drivers/clusters/pacemaker/crm-mon.ts';
import {
  addScheduledSuccessors,
  listReplicaProblems,
} from '../../../../src/drivers/clusters/pacemaker/diagnosis/replicas.ts';
import type { Argv } from '../../../../src/model/host.ts';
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

/** Creates a node on which crm_simulate prints this transition summary. */
function createNode(summary: string) {
  const calls: Argv[] = [];
  const read = (argv: Argv) => {
    calls.push(argv);
    return Promise.resolve({ argv, code: 0, stdout: `Transition Summary:\n${summary}\n`, stderr: '' });
  };
  return { read, calls };
}

describe.for(capturedVersions)('with Pacemaker %s, and db just promoted on n1', (version) => {
  const parse = (...edits: readonly Edit[]) =>
    parseCrmMon(edits.reduce((xml, edit) => edit(xml), readCaptured(version, 'degraded.xml')));
  const listProblems = (edits: readonly Edit[]) =>
    listReplicaProblems(parse(...edits), 'n1').map(({ severity, name }) => `${severity} ${name}`);

  test.for<[string, Edit[], string]>([
    ['has no score yet', [], 'pending replica-unscored'],
    ['has had no score for a long time', [waitForAYear], 'warning replica-unscored'],
    ['has a score for another resource', [setScore('10', 'other')], 'pending replica-unscored'],
    ['has a negative score', [setScore('-1')], 'pending replica-not-ready'],
    ['has had a negative score for a long time', [setScore('-INFINITY'), waitForAYear], 'pending replica-not-ready'],
    ['has no score, on a node that is merely disfavoured', [addBan(-50)], 'pending replica-unscored'],
  ])('there is a problem if the replica %s', ([, edits, problem]) => {
    expect(listProblems(edits)).toEqual([problem]);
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
    expect(listReplicaProblems(parse(), 'n1')[0]?.message).toBe(
      'no db-clone replica can take over from n1: the agent has set no usable promotion score on n2',
    );
  });

  test('a replica is ready if the scheduler would promote it, as a constraint may ask', async () => {
    const node = createNode('  * Promote    db:0    ( Unpromoted -> Promoted n2 )');

    const state = await addScheduledSuccessors(node, parse());

    expect(node.calls).toEqual([['crm_simulate', '--live-check', '--run', '--node-down=n1']]);
    expect(state.unreadyClones).toEqual([]);
    expect(state.promotionCandidates.get('db')).toEqual(['n1', 'n2']);
  });

  test.for([
    '  * Start      job     (    n2 )',
    '  * Promote    db2:0   ( Unpromoted -> Promoted n2 )',
    '  * Promote    db:0    ( Unpromoted -> Promoted n2 )  blocked',
  ])('it is not ready if the scheduler only plans: %s', async (summary) => {
    expect((await addScheduledSuccessors(createNode(summary), parse())).unreadyClones).toHaveLength(1);
  });

  test('the scheduler is not asked about a replica that has a score', async () => {
    const node = createNode('');

    await addScheduledSuccessors(node, parse(setScore('10')));

    expect(node.calls).toEqual([]);
  });
});
