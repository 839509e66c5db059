import { expect, test } from 'vitest';
import { renderCheckJunit } from '../../../src/experiment/check/check-junit.ts';
import { findElement, getChildElements, parseXml } from '../../../src/formats/xml.ts';
import { buildRecord, buildViolation, listResults } from '../verdict/records.ts';
import { renderJunitXml } from '../../../src/experiment/report/junit.ts';

function parseJunit(xml: string) {
  const suite = parseXml(xml, 'testsuite', 'junit.xml');
  const cases = getChildElements(suite, 'testcase').map((testCase) => [
    testCase.attributes.name,
    ...['failure', 'error', 'skipped', 'system-out'].filter((name) => findElement(testCase, name)),
  ]);
  return { counts: suite.attributes, cases };
}

test('maps each verdict and coverage gap to its JUnit element', () => {
  const results = listResults([
    buildRecord('crash'),
    buildRecord('risks', [buildViolation('risk')]),
    buildRecord('standby', [buildViolation('not-running')]),
    buildRecord('unplug', [buildViolation('inconclusive')]),
    buildRecord('power', [], { skippedAfter: 'standby' }),
  ]);

  expect(parseJunit(renderCheckJunit(results, [{ what: 'disk errors', why: 'requires VMs' }]))).toMatchObject({
    counts: { tests: '6', failures: '1', errors: '1', skipped: '2' },
    cases: [
      ['web crash'],
      ['web risks', 'system-out'],
      ['web standby', 'failure'],
      ['web unplug', 'error'],
      ['web power', 'skipped'],
      ['disk errors', 'skipped'],
    ],
  });
});

test('the names tell a scenario’s targets and findings apart', () => {
  const results = listResults([
    buildRecord('crash', [], { subject: 'recovers after sleeper crashes on n1' }),
    buildRecord('crash', [buildViolation('state-mismatch')], { subject: 'recovers after worker crashes on n1' }),
    buildRecord('power', [buildViolation('lost-writes'), buildViolation('not-running')]),
  ]);

  expect(parseJunit(renderCheckJunit(results, [])).cases).toEqual([
    ['web crash: recovers after sleeper crashes on n1'],
    ['web crash: recovers after worker crashes on n1', 'failure'],
    ['web power', 'failure'],
    ['web power [not-running]', 'failure'],
  ]);
});

test('names are unique as the file shows them, whichever command wrote it', () => {
  const names = ['a b', 'a b (2)', 'a b', 'a\tb', 'password=one1one1', 'password=two2two2'];

  const xml = renderJunitXml(
    'lab test',
    names.map((name) => ({ name })),
  );

  expect(parseJunit(xml).cases.flat()).toEqual([
    'a b',
    'a b (2)',
    'a b (3)',
    'a b (4)',
    'password=(secret)',
    'password=(secret) (2)',
  ]);
});

test('an aborted run is an error', () => {
  expect(parseJunit(renderCheckJunit([], [], 'no space')).cases).toEqual([['lab check', 'error']]);
});

test.for(['\uFFFE', '\uFFFF', '\uD800', '\0', '\r'])('%j, which XML forbids or changes, is escaped', (character) => {
  const text = `a${character}b`;
  const fields = { name: text, failure: text, failureDetails: text, error: text, skipped: text, output: text };

  const xml = renderJunitXml('lab test', [{ ...fields, properties: { stream: text } }]);

  expect(parseXml(xml, 'testsuite', 'junit.xml').attributes.failures).toBe('1');
  expect(xml.match(/a\\u[\da-f]{4}b/g)).toHaveLength(7);
});

test('guest output neither breaks the XML nor leaks secrets', () => {
  const detail = '<a> & \u001b[31m\tpassword=hunter2';

  const xml = renderCheckJunit(listResults([buildRecord('power', [buildViolation('unhealthy', { detail })])]), []);

  expect(parseJunit(xml).cases).toEqual([['web power', 'failure']]);
  expect(xml).not.toContain('hunter2');
});
