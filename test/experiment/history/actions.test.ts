import { expect, test } from 'vitest';
import { parsePacemakerActionLine } from '../../../src/experiment/clusters/pacemaker/actions.ts';
import { parsePacemakerEvent } from '../../../src/experiment/clusters/pacemaker/events.ts';
import { parseAgentActions } from '../../../src/experiment/history/actions.ts';
import {
  buildInitialEvents,
  parseClusterEvents,
  describeClusterEvent,
} from '../../../src/experiment/history/events.ts';

const controld = (text: string) => `pacemaker-controld[228]:  notice: ${text}`;
const requestLine = (action: string) =>
  controld(`Requesting local execution of ${action} operation for my_app on molly`);
const resultLine = (action: string, result: string) =>
  controld(`Result of ${action} operation for my_app on molly: ${result}`);
const outputLine = (text: string) => controld(`my_app_start_0@molly output [ ${text} ]`);

/** Builds molly's journal with one line per second. */
const journal = (...texts: readonly string[]) => texts.map((text, n) => ({ at: 1000 * n, from: 'molly', text }));

function getVerdict(...texts: readonly string[]): string | undefined {
  const events = parseClusterEvents(journal(...texts), buildInitialEvents(['molly']), {
    parseEvent: parsePacemakerEvent,
    parseAction: parsePacemakerActionLine,
  });
  return events.filter(({ failure }) => failure).map(describeClusterEvent)[0];
}

test.each([
  [
    'its stderr',
    [resultLine('start', 'error'), outputLine('sh: 1: cannot create /run/slowd/pid: Directory nonexistent\\n')],
    'error; the agent printed "sh: 1: cannot create /run/slowd/pid: Directory nonexistent"',
  ],
  [
    'its log messages, excluding progress',
    ['anything(my_app)[7]: ERROR: no licence', 'anything(my_app)[8]: INFO: bye', resultLine('start', 'Error occurred')],
    'Error occurred; the agent printed "ERROR: no licence"',
  ],
  [
    'the first and last errors',
    [resultLine('start', 'error'), outputLine('hello\\ncannot a\\ncannot b'), outputLine('cannot c\\nbye')],
    'error; the agent printed "cannot a" and "cannot c"',
  ],
  [
    'the exit reason only once',
    ['db(my_app)[7]: ERROR: no disk', resultLine('start', 'error (no disk)'), outputLine('ocf-exit-reason:no disk\\n')],
    'error (no disk)',
  ],
  [
    'no control characters',
    [resultLine('start', 'error (\x07)'), outputLine('\x1b[2Jgone\\n')],
    'error (\\u0007); the agent printed "\\u001b[2Jgone"',
  ],
  [
    'both ends of a long line',
    [resultLine('start', 'error'), outputLine(`a${'-'.repeat(500)}z`)],
    `error; the agent printed "a${'-'.repeat(199)}…${'-'.repeat(199)}z"`,
  ],
  ['nothing from another resource', ['db(other)[7]: ERROR: no disk', resultLine('start', 'error')], 'error'],
])('the verdict on a failed action quotes %s', (_, lines, output) => {
  expect(getVerdict(requestLine('start'), ...lines)).toBe(`my_app on molly: start failed: ${output}`);
});

test('the verdict does not quote an earlier action', () => {
  const probe = [requestLine('probe'), resultLine('probe', 'not running'), outputLine('no pid file\\n')];
  expect(getVerdict(...probe, requestLine('start'), resultLine('start', 'error'))).toBe(
    'my_app on molly: start failed: error',
  );
});

test.each([
  ['ok', 'OK', 0, false],
  ['error', 'Error occurred', 1, true],
  ['not installed', 'Not installed', 5, true],
  ['not running', 'Not running', 7, false],
  ['promoted', 'Promoted', 8, false],
  ['promoted (failed)', 'Failed in promoted role', 9, true],
  ['OCF_DEGRADED', 'Service is active but might fail soon', 190, false],
  ['promoted (degraded)', 'Service is promoted but might fail soon', 191, false],
  ['Timed Out after 3s (Resource agent did not complete within 3s)', 'Timed out after 3s', undefined, true],
])('the results "%s" (Pacemaker 2.1) and "%s" (3.0) map to exit code %s', (v2Result, v3Result, code, isFailure) => {
  for (const result of [v2Result, v3Result])
    expect(parsePacemakerActionLine(resultLine('monitor', result))).toMatchObject({ code, isFailure });
});

test('an action has a duration only if the journal records its start', () => {
  const log = journal(requestLine('monitor'), resultLine('monitor', 'ok'), resultLine('monitor', 'not running'));
  expect(parseAgentActions(log, parsePacemakerActionLine)).toMatchObject([
    { at: 0, ms: 1000, code: 0 },
    { at: 2000, ms: undefined, code: 7 },
  ]);
});
