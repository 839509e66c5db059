import { expect, test } from 'vitest';
import { collectViolationEvidence } from '../../../../src/experiment/observer/evidence/collect.ts';
import type { ClusterUnderTest } from '../../../../src/experiment/observer/cluster-under-test.ts';
import { checkClientHistory } from '../../../../src/experiment/verdict/checkers/clients.ts';
import { readOperation, writeOperation } from '../../client-operations.ts';
import { parseCibResources, primitiveXml } from '../../clusters/cib-fixture.ts';
import { buildClusterSample, simulateFault } from '../../verdict/scripted-history.ts';
import { fakeGuests } from './fake-guests.ts';

test.each([
  ['the local files of the previous node', false, '-A', [{ type: 'local-data', node: 'a', directory: '/var/lib/db' }]],
  ['nothing while the previous node is off', false, 'OA', []],
  ['nothing for a replicated service', true, '-A', []],
])('the evidence for lost writes is %s', async (_, isPromotable, state, expected) => {
  const resources = parseCibResources(primitiveXml('web', 'Dummy', {})).map((web) => ({ ...web, isPromotable }));
  const tested = {
    resources,
    observer: { endpoints: [] },
    context: { hosts: fakeGuests(() => '/var/lib/db\n') },
  } as unknown as ClusterUnderTest;
  const { history } = simulateFault({ story: { 0: state } });
  const violations = checkClientHistory({
    operations: [writeOperation(1, 0, 1), readOperation(2)],
    maxDowntimeMs: 1000,
  });

  const { data } = await collectViolationEvidence(tested, history, buildClusterSample(state), violations);

  expect(data).toMatchObject(expected);
});
