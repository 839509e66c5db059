import { describe, expect, test } from 'vitest';
import { parseLab } from '../../../src/labs/parse-lab.ts';
import type { Exemption } from '../../../src/experiment/history/record.ts';
import { InvalidInputError } from '../../../src/model/errors.ts';
import { cloneXml, parseCibResources, primitiveXml } from '../clusters/cib-fixture.ts';
import { failingTypes } from '../verdict/records.ts';
import { acceptableViolationTypes } from '../../../src/experiment/history/violation.ts';
import { listAgentExemptions, parseAcceptedRisks } from '../../../src/experiment/run/policy-settings.ts';
import { assertValidAcceptedRisks } from '../../../src/experiment/check/check-options.ts';

describe('cluster.accept', () => {
  function parseKey(key: string) {
    const lab = parseLab(`guests: 2\ncluster: { accept: { ${key}: only a cache } }`, 'lab.yaml');
    assertValidAcceptedRisks(lab);
    return parseAcceptedRisks(lab);
  }

  test.for<[string, Partial<Exemption>]>([
    ['lost-writes', { type: 'lost-writes' }],
    ['partition/lost-writes', { type: 'lost-writes', scenario: 'partition' }],
    ['partition', { type: 'split-brain', scenario: 'partition' }],
    ['missing-files', { type: 'agent-bug', scenario: 'missing-files' }],
    ['repeated-crash/downtime', { type: 'downtime', scenario: 'repeated-crash' }],
    ['stop-twice', { type: 'agent-bug', scenario: 'stop-twice' }],
  ])('%s exempts %j', ([key, exemption]) => {
    expect(parseKey(key)).toContainEqual({ ...exemption, reason: expect.stringContaining('only a cache') as string });
  });

  test.for([
    'typo',
    'files-gone',
    'keeps-crashing/downtime',
    'typo/lost-writes',
    'partition/typo',
    'x/partition/downtime',
    'inconclusive',
    'blind-spot',
    'unit-stops/downtime',
  ])('rejects %s', (key) => {
    expect(() => parseKey(key)).toThrow(InvalidInputError);
  });

  test('a scenario alone accepts no lost writes and no downtime', () => {
    expect(parseKey('partition').map(({ type }) => type)).toEqual(['split-brain', 'agent-bug']);
  });

  test('exempts nothing by default', () => {
    expect(parseAcceptedRisks(parseLab('guests: 2', 'lab.yaml'))).toEqual([]);
  });

  test('can name every type of failure', () => {
    expect(acceptableViolationTypes.toSorted()).toEqual(failingTypes.toSorted());
  });
});

test('only packaged agents and those that rely on notifications are exempt from agent tests', () => {
  const notify = '<meta_attributes><nvpair name="notify" value="true"/></meta_attributes>';
  const resources = parseCibResources(
    primitiveXml('custom') + primitiveXml('packaged') + cloneXml('c', notify + primitiveXml('notified')),
  );

  expect(
    listAgentExemptions(
      resources.flatMap(({ primitives }) => primitives),
      ['packaged'],
    ),
  ).toMatchObject([
    { type: 'agent-bug', resource: 'packaged' },
    { type: 'agent-bug', resource: 'notified' },
  ]);
});
