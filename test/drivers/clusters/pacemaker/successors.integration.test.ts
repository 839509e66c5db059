import { expect, test } from 'vitest';
import { readPacemakerState } from '../../../../src/drivers/clusters/pacemaker/crm-mon.ts';
import { addUnscoredSuccessors } from '../../../../src/drivers/clusters/pacemaker/diagnosis/successors.ts';
import { assertDefined } from '../../../../src/util/assert-defined.ts';
import { type CibSections, createClusterInFile, dummyXml, metaXml, pairsXml } from './cluster-in-file.ts';

function clone(type: string, parameters = ''): string {
  const primitive = dummyXml('db', pairsXml('instance_attributes', parameters), type);
  return `<clone id="c">${metaXml('promotable=true')}${primitive}</clone>`;
}
const primary = { a: 'master-db=1000' };
const barred = (status: string) => `master-db=-INFINITY db-data-status=${status}`;
const oneStreaming = { ...primary, b: barred('DISCONNECT'), c: barred('STREAMING|ASYNC') };

/** Returns the replicas that can take over from node a. */
async function listSuccessors(sections: CibSections): Promise<readonly string[]> {
  const node = createClusterInFile(sections).host;
  const scored = assertDefined(await readPacemakerState(node), 'the state');
  expect(scored.unreadyClones).toMatchObject([{ primary: 'a', replicas: ['b', 'c'] }]);
  const { promotionCandidates, unreadyClones } = await addUnscoredSuccessors(node, scored);
  const successors = (promotionCandidates.get('db') ?? []).filter((name) => name !== 'a');
  expect(unreadyClones).toHaveLength(successors.length === 0 ? 1 : 0);
  return successors;
}

test.for<[string, CibSections, string[]]>([
  ['an agent that sets no score', { resources: clone('Stateful'), nodes: primary }, []],
  [
    'a constraint that adds a score',
    {
      resources: clone('Stateful'),
      nodes: primary,
      constraints: '<rsc_location rsc="c" role="Promoted" node="b" score="10"/>',
    },
    ['b'],
  ],
  ['mariadb', { resources: clone('mariadb'), nodes: primary }, ['b', 'c']],
  ['pgsql in async mode', { resources: clone('pgsql', 'rep_mode=async'), nodes: oneStreaming }, ['c']],
  ['pgsql in sync mode', { resources: clone('pgsql', 'rep_mode=sync'), nodes: oneStreaming }, []],
  [
    'pgsql in async mode, without a streaming replica',
    { resources: clone('pgsql', 'rep_mode=async'), nodes: { ...oneStreaming, c: barred('CATCHUP|ASYNC') } },
    [],
  ],
])('the successors without a score, with %s', async ([, sections, successors]) => {
  expect(await listSuccessors(sections)).toEqual(successors);
});
