import { describe, expect, onTestFinished, test, vi } from 'vitest';
import * as repeatedErrors from '../../../../src/experiment/observer/evidence/repeated-errors.ts';
import { collectViolationEvidence } from '../../../../src/experiment/observer/evidence/collect.ts';
import type { ClusterUnderTest } from '../../../../src/experiment/observer/cluster-under-test.ts';
import { readOperation, writeOperation, buildTestHistory } from '../../client-operations.ts';
import { parseCibResources, primitiveXml } from '../../clusters/cib-fixture.ts';
import { buildClusterSample, simulateFault } from '../../verdict/scripted-history.ts';
import { fakeGuests } from './fake-guests.ts';
import { checkHistory } from '../../../../src/experiment/verdict/checkers/all.ts';
import { parseLab } from '../../../../src/labs/parse-lab.ts';
import { faultAt, buildPowerLoss } from '../../verdict/measured-record.ts';
import type { ObservationPeriod } from '../../../../src/experiment/history/fault-history.ts';
import { assertDefined } from '../../../../src/util/assert-defined.ts';
import { listResults, buildRecord } from '../../verdict/records.ts';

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
  const violations = checkHistory(buildTestHistory([writeOperation(1, 0, 1), readOperation(2)]));

  const { data } = await collectViolationEvidence(tested, history, buildClusterSample(state), violations);

  expect(data).toMatchObject(expected);
});

describe('after lost writes, the servers’ logs', () => {
  const login = 'connect to a: bind failed (49)';
  const peerDown = 'cannot contact server a';

  /** Returns the result for a write that b lacks. b's server has no unit, and logs `recent` once it has recovered. */
  async function reportLoss(recent: string) {
    vi.spyOn(repeatedErrors, 'errorWatchMs', 'get').mockReturnValue(1 as never);
    onTestFinished(() => void vi.restoreAllMocks());
    const hosts = fakeGuests(({ node, line }) => {
      if (node !== 'b' || !line.includes('--identifier=web')) return '';
      return line.includes('--boot') ? `${`${login}\n`.repeat(4)}${`${peerDown}\n`.repeat(9)}` : recent;
    });
    const tested = {
      resources: parseCibResources(primitiveXml('web', 'Dummy', {})),
      observer: { endpoints: [] },
      context: { hosts, lab: parseLab('guests: [a, b]', 'lab.yaml') },
    } as unknown as ClusterUnderTest;
    const clients = {
      operations: [writeOperation(1, 0, 1), readOperation(9000)],
      began: faultAt,
      maxDowntimeMs: 60_000,
    };
    const history = buildPowerLoss({ clients });
    const endWith = (fields: Partial<ObservationPeriod>) => ({
      ...history,
      periods: history.periods.with(-1, { ...assertDefined(history.periods.at(-1), 'a period'), ...fields }),
    });
    const read = endWith({ hasReadFailed: false });
    const evidence = await collectViolationEvidence(tested, read, buildClusterSample('rA'), checkHistory(read));
    return listResults([buildRecord('power', [], { histories: [endWith({ evidence })] })])[0];
  }

  test('give the cause if an error outlasts the fault, and lab does not advise accepting the loss', async () => {
    const result = await reportLoss(login);

    expect(result?.causes).toEqual(['a acknowledged 1 write that b lacked', `b keeps logging (5 times): ${login}`]);
    expect(result?.hint).toBeUndefined();
  });

  test('are only context if their errors ended with the fault', async () => {
    const result = await reportLoss('');

    expect(result?.context).toEqual([`b logged (9 times): ${peerDown}`]);
    expect(result?.hint).toContain('replicated storage');
  });
});
