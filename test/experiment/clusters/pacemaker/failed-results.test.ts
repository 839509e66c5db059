import { describe, expect, test } from 'vitest';
import { parsePacemakerActionLine } from '../../../../src/experiment/clusters/pacemaker/actions.ts';
import { parsePacemakerEvent } from '../../../../src/experiment/clusters/pacemaker/events.ts';
import { parseAgentActions } from '../../../../src/experiment/history/actions.ts';
import {
  buildInitialEvents,
  createEventLineFilter,
  describeClusterEvent,
  listLoggedEvents,
  parseClusterEvents,
} from '../../../../src/experiment/history/events.ts';
import type { ReportLogEntry } from '../../../../src/experiment/history/log-entry.ts';
import { capturedVersions, readCaptured } from '../../../drivers/clusters/pacemaker/captured.ts';

const parsers = { parseEvent: parsePacemakerEvent, parseAction: parsePacemakerActionLine };

const listFailures = (log: readonly ReportLogEntry[]) =>
  parseClusterEvents(log.filter(createEventLineFilter(parsers)), buildInitialEvents(['n1', 'n2']), parsers)
    .filter(({ failure }) => failure)
    .map(describeClusterEvent);

describe.for(capturedVersions)('in the journal of Pacemaker %s', (version) => {
  const log = [...readCaptured(version, 'journal.txt').matchAll(/^(\S+) (\S+) (.*)/gm)].map(
    ([, seconds, from = '', text = '']) => ({ at: 1000 * Number(seconds), from, text }),
  );

  test('only what the controller objected to has failed, not a Stopped monitor or a degraded one', () => {
    expect(listFailures(log)).toEqual([
      expect.stringMatching(/^limp on n1: monitor failed: error/i),
      expect.stringMatching(/^limp on n1: monitor failed: Timed Out after 3s/i),
      expect.stringMatching(/^job on n1: monitor failed: not running \(No process state file found\)/i),
      expect.stringMatching(/^job on n2: monitor failed: expected 'not running' but got 'ok'/i),
    ]);
  });

  test("the report's actions and the outage phases see the same failures", () => {
    const actions = parseAgentActions(log, parsePacemakerActionLine).filter(({ isFailure }) => isFailure);
    const events = listLoggedEvents(log, parsers).filter(({ state }) => state === 'failed');

    expect(actions.map(({ code }) => code)).toEqual([1, undefined, 7, 0]);
    expect(events.map(({ at, guest }) => ({ at, guest }))).toEqual(actions.map(({ at, guest }) => ({ at, guest })));
  });
});

const controld = (at: number, from: string, text: string) => ({
  at,
  from,
  text: `pacemaker-controld[9]:  notice: ${text}`,
});
const result = (at: number, action: string, text: string) =>
  controld(at, 'n1', `Result of ${action} operation for db on n1: ${text}`);
const mismatch = (at: number, expected: string, actual: string, key = 'db_monitor_3000 on n1') =>
  controld(at, 'n2', `Transition 5 action 4 (${key}): expected '${expected}' but got '${actual}'`);

test.for<[string, ReportLogEntry[], string[]]>([
  [
    'a mismatch that a slow clock puts before its result',
    [mismatch(0, 'ok', 'not running'), result(800, 'monitor', 'not running (gone)')],
    ['monitor failed: not running (gone)'],
  ],
  [
    'a crash, followed at once by the first Stopped monitor',
    [
      result(0, 'monitor', 'not running (crashed)'),
      mismatch(5, 'ok', 'not running'),
      result(90, 'stop', 'ok'),
      result(150, 'monitor', 'not running (stopped)'),
    ],
    ['monitor failed: not running (crashed)'],
  ],
  [
    'a mismatch whose result is not in the log',
    [result(0, 'monitor', 'not running (stopped)'), mismatch(60_000, 'ok', 'not running')],
    ['monitor failed: not running'],
  ],
  [
    'a degraded instance in the wrong role',
    [result(0, 'monitor', 'OCF_DEGRADED'), mismatch(5, 'promoted', 'ok')],
    ["monitor failed: expected 'promoted' but got 'ok'"],
  ],
  [
    'a probe that finds a primary',
    [result(0, 'probe', 'promoted'), mismatch(5, 'not running', 'promoted', 'db_monitor_0 on n1')],
    [],
  ],
  ['a degraded probe', [result(0, 'probe', 'Service is promoted but might fail soon')], []],
  ['a probe that times out', [result(0, 'probe', 'Timed Out after 3s')], ['probe failed: Timed Out after 3s']],
  ['a failed primary', [result(0, 'monitor', 'promoted (failed)')], ['monitor failed: promoted (failed)']],
  ['a stop that returns 7', [result(0, 'stop', 'not running')], ['stop failed: not running']],
  ['a promote that returns 8', [result(0, 'promote', 'Promoted')], ['promote failed: Promoted']],
  ['a failed reload', [result(0, 'reload-agent', 'error')], ['reload-agent failed: error']],
  ['a failed notification, which Pacemaker ignores', [result(0, 'notify', 'error')], []],
  ['a cancelled monitor', [result(0, 'monitor', 'Cancelled')], []],
])('the failures of %s', ([, log, failures]) => {
  expect(listFailures(log)).toEqual(failures.map((text) => `db on n1: ${text}`));
});

test('a failure on a remote node is reported there, although another node logs it', () => {
  const log = [
    controld(0, 'n2', 'Result of monitor operation for db on n1: not running'),
    mismatch(5, 'ok', 'not running'),
  ];

  expect(listFailures(log)).toEqual(['db on n1: monitor failed: not running']);
});
