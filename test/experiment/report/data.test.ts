import { expect, test } from 'vitest';
import {
  buildReportData,
  type ExperimentReportInput,
  renderTimelineLog,
  markHousekeepingEntries,
} from '../../../src/experiment/report/data.ts';
import {
  buildInitialEvents,
  parseClusterEvents,
  describeClusterEvent,
} from '../../../src/experiment/history/events.ts';
import type { TimelineLane } from '../../../src/experiment/report/lanes.ts';
import { parsePacemakerEvent } from '../../../src/experiment/clusters/pacemaker/events.ts';
import { parsePacemakerActionLine } from '../../../src/experiment/clusters/pacemaker/actions.ts';

const parsers = { parseEvent: parsePacemakerEvent, parseAction: parsePacemakerActionLine };
const reportInput: ExperimentReportInput = {
  passed: true,
  failures: [],
  command: 'lab test moves.sh',
  seed: 1,
  output: [{ at: 1_000_500, text: 'moving' }],
};
const recording = {
  name: 'moves',
  guests: ['molly', 'frederick'],
  versions: [],
  labFile: '',
  calls: [],
  began: 1_000_000,
  ms: 9000,
};

/** Builds journal entries from tuples of elapsed seconds, guest and text. */
const buildJournal = (...rows: readonly (readonly [number, string, string])[]) =>
  rows.map(([seconds, from, text]) => ({ at: 1_000_000 + 1000 * seconds, from, text }));
const controld = (text: string) => `pacemaker-controld[41]:  notice: ${text}`;

/** `tally on molly: promoted 0-6, demoting 6-7` */
const formatLane = ({ guest, resource, spans }: TimelineLane) =>
  `${resource === undefined ? '' : `${resource} on `}${guest}: ` +
  spans.map(({ state, from, to }) => `${state} ${from / 1000}-${to / 1000}`).join(', ');

test('lanes show where a resource ran and in which role, even before the first log line', () => {
  const initialView = {
    ...{ quorate: true, online: ['molly', 'frederick'], fencing: {} },
    runs: new Map([['tally', ['molly', 'frederick']]]),
    promoted: new Map([['tally', ['molly']]]),
  };
  const journals = buildJournal(
    [6, 'molly', controld('Requesting local execution of demote operation for tally on molly')],
    [7, 'molly', controld('Result of demote operation for tally on molly: ok')],
    [7, 'frederick', controld('Requesting local execution of promote operation for tally on frederick')],
    [8, 'frederick', controld('Result of promote operation for tally on frederick: ok')],
  );
  expect(buildReportData(reportInput, { ...recording, initialView, journals }, parsers).lanes.map(formatLane)).toEqual([
    'molly: in the cluster 0-9',
    'frederick: in the cluster 0-9',
    'tally on molly: promoted 0-6, demoting 6-7, started 7-9',
    'tally on frederick: started 0-7, promoting 7-8, promoted 8-9',
  ]);
});

test('a fenced guest runs no resources and then rejoins', () => {
  const initialView = {
    quorate: true,
    online: ['molly', 'frederick'],
    fencing: {},
    runs: new Map([['web', ['molly']]]),
  };
  const journals = buildJournal(
    [2, 'frederick', controld('Node molly state is now lost')],
    [
      3,
      'frederick',
      "pacemaker-fenced[9]:  notice: Operation 'reboot' targeting molly by frederick for x@frederick: OK (complete)",
    ],
    [4, 'molly', 'systemd-journald[130]: Journal started'],
    [5, 'frederick', controld('Node molly state is now member')],
    [6, 'frederick', controld('Result of start operation for web on frederick: error (no such file)')],
  );
  expect(buildReportData(reportInput, { ...recording, initialView, journals }, parsers).lanes.map(formatLane)).toEqual([
    'molly: in the cluster 0-2, lost 2-3, fenced 3-4, booting 4-5, in the cluster 5-9',
    'frederick: in the cluster 0-9',
    'web on molly: started 0-3',
    'web on frederick: failed 6-9',
  ]);
});

const threeNodeRecording = { ...recording, guests: ['molly', 'frederick', 'rei'] };
const allOnline = { quorate: true, online: threeNodeRecording.guests, fencing: {} };
const fencing = (guest: string) => `pacemaker-fenced[9]:  notice: Operation 'reboot' targeting ${guest} by x for y: OK`;

test.each([
  [
    'a previously paused guest reports the others as lost',
    buildJournal(
      [2, 'rei', controld('Node molly state is now lost')],
      [3, 'molly', controld('Node rei state is now lost')],
    ),
    ['molly: in the cluster 0-2, lost 2-9', 'frederick: in the cluster 0-9', 'rei: in the cluster 0-9'],
  ],
  [
    'the first guest to be reported lost wins a partition',
    buildJournal(
      [2, 'rei', controld('Node molly state is now lost')],
      [3, 'molly', controld('Node rei state is now lost')],
      [4, 'molly', fencing('rei')],
    ),
    ['molly: in the cluster 0-9', 'frederick: in the cluster 0-9', 'rei: in the cluster 0-3, lost 3-4, fenced 4-9'],
  ],
  [
    'a guest stops its cluster stack',
    buildJournal(
      [2, 'rei', 'pacemakerd[7]:  notice: Shutdown complete'],
      [3, 'molly', controld('Node rei state is now lost')],
    ),
    ['molly: in the cluster 0-9', 'frederick: in the cluster 0-9', 'rei: in the cluster 0-2, running 2-9'],
  ],
])('the lanes are correct if %s', (_, journals, lanes) => {
  expect(
    buildReportData(reportInput, { ...threeNodeRecording, initialView: allOnline, journals }, parsers).lanes.map(
      formatLane,
    ),
  ).toEqual(lanes);
});

test.each([
  ['Result of stop operation for db on molly: error', 'db on molly: stop failed: error'],
  [
    "Transition 5 action 4 (db_monitor_3000 on rei): expected 'ok' but got 'promoted'",
    "db on rei: monitor failed: expected 'ok' but got 'promoted'",
  ],
  ["Transition 5 action 4 (db_monitor_0 on rei): expected 'not running' but got 'promoted'", undefined],
  ['Result of monitor operation for db on molly: Cancelled', undefined],
])('lab watch reports: %s', (text, output) => {
  const log = buildJournal([1, 'molly', controld(text)]);
  const [event] = parseClusterEvents(log, buildInitialEvents(['molly', 'rei']), parsers);
  expect(event && describeClusterEvent(event)).toBe(output);
});

test('a guest outside the cluster is shown as running', () => {
  const initialView = { quorate: true, online: ['molly'], fencing: {} };
  const journals = buildJournal([2, 'frederick', 'systemd-journald[130]: Journal started']);
  const { lanes } = buildReportData(reportInput, { ...recording, initialView, journals }, parsers);
  expect(lanes.map(formatLane)).toEqual(['molly: in the cluster 0-9', 'frederick: running 0-9']);
});

test('the timeline handles more entries than the function argument limit', () => {
  const log = Array.from({ length: 200_000 }, () => ({ at: 0, from: 'molly', text: '' }));
  expect(() => renderTimelineLog({ began: '', log })).not.toThrow();
});

test('the timeline has one line per entry, with milliseconds, and indents continuation lines', () => {
  const journals = buildJournal([1.25, 'frederick', 'a[1]: one\ntwo'], [0.25, 'molly', 'b[1]: \x1b[1m']);
  expect(renderTimelineLog(buildReportData(reportInput, { ...recording, journals }, parsers))).toBe(
    `Test started at 1970-01-01T00:16:40.000Z.
    0.250 s  molly      b[1]: \\u001b[1m
    0.500 s  test       moving
    1.250 s  frederick  a[1]: one
                        two
`,
  );
});

test('a fence device appears only if it failed, regardless of its name', () => {
  const runs = new Map(['ipmi', 'pdu', 'fence-posts'].map((id) => [id, ['molly']]));
  const initialView = { ...allOnline, fenceDevices: ['ipmi', 'pdu'], runs };
  const journals = buildJournal(
    [1, 'molly', controld('Result of monitor operation for ipmi on molly: ok')],
    [2, 'molly', controld('Result of monitor operation for pdu on molly: error')],
  );
  const { lanes, actions } = buildReportData(reportInput, { ...recording, initialView, journals }, parsers);
  expect(lanes.flatMap(({ resource }) => resource ?? [])).toEqual(['fence-posts', 'pdu']);
  expect(actions.map(({ resource }) => resource)).toEqual(['pdu']);
});

test('after a snapshot restore, all guests boot and nothing is shown as fenced or failed', () => {
  const initialView = { ...allOnline, runs: new Map([['web', ['molly']]]) };
  const journals = buildJournal(
    [2, 'molly', 'systemd-journald[49]: Journal started'],
    [2, 'frederick', 'systemd-journald[49]: Journal started'],
    [4, 'molly', controld('Node frederick state is now lost')],
    [5, 'molly', controld('Node molly state is now member')],
    [5, 'molly', controld('Node frederick state is now member')],
    [6, 'molly', controld('Result of probe operation for web on molly: not running')],
    [7, 'molly', controld('Result of start operation for web on molly: ok')],
  );
  const { lanes, actions } = buildReportData(reportInput, { ...recording, initialView, journals }, parsers);
  expect(lanes.map(formatLane)).toEqual([
    'molly: in the cluster 0-2, booting 2-5, in the cluster 5-9',
    'frederick: in the cluster 0-2, booting 2-5, in the cluster 5-9',
    'web on molly: started 0-2, started 7-9',
  ]);
  expect(actions.filter(({ isFailure }) => isFailure)).toEqual([]);
});

test('verdicts and actions use test-relative times', () => {
  const text = 'cannot log in';
  const action = { at: 1_002_000, ms: 5, guest: 'molly', resource: 'db', action: 'start', code: 1, isFailure: true };
  const judged = [{ from: 1_001_000, to: 1_003_000, verdict: 'failed', message: text } as const];
  const input = { ...reportInput, failures: [text], judged, actions: [{ ...action, output: text }] };
  const data = buildReportData(input, { ...recording, journals: [] }, {});
  expect(data).toMatchObject({ judged: [{ from: 1000, to: 3000 }], actions: [{ at: 2000 }] });
});

test('lab’s progress messages are de-emphasised, but test output and failures are not', () => {
  const activity = buildJournal(
    [1, 'lab', 'lab fault power molly'],
    [1, 'test', 'power molly, until 04:55:14'],
    [1, 'test', 'Expected effect: the cluster fences'],
    [1, 'test', '                 the guest'],
    [2, 'lab', 'lab wait web'],
    [2, 'test', 'lab: waiting for molly (10 s)'],
    [2, 'test', 'frederick'],
    [3, 'lab', 'lab fault end'],
    [4, 'lab', 'lab up'],
    [4, 'test', '  changed  Start corosync on molly'],
    [4, 'test', '6 changed, 59 up to date, in 7.6 s'],
    [5, 'test', 'now again'],
    [6, 'lab', 'lab up'],
    [6, 'test', '  failed  Start corosync on molly'],
  );
  expect(
    markHousekeepingEntries(activity, recording.guests).flatMap(({ text, isAside }) => (isAside ? [] : text)),
  ).toEqual(['lab fault power molly', 'now again', '  failed  Start corosync on molly']);
});

test('before fencing, only the minority partition is lost, even if it logs first', () => {
  const lost = (guest: string) => controld(`Node ${guest} state is now lost`);
  const log = buildJournal([1, 'c', lost('a')], [1, 'c', lost('b')], [1.04, 'a', lost('c')], [1.05, 'b', lost('c')]);
  const initialEvents = ['a', 'b', 'c'].map((guest) => ({ guest, state: 'in the cluster' as const }));

  expect(parseClusterEvents(log, initialEvents, parsers).map(describeClusterEvent)).toEqual(['c: lost']);
});

test('if the minority partition fences the majority, the majority is lost', () => {
  const lost = (guest: string) => controld(`Node ${guest} state is now lost`);
  const fenced = `pacemaker-fenced[9]:  notice: Operation 'reboot' targeting a by c for x: OK`;
  const log = buildJournal([1, 'c', lost('a')], [1, 'c', lost('b')], [1.04, 'a', lost('c')], [1.05, 'b', lost('c')]);
  const initialEvents = ['a', 'b', 'c'].map((guest) => ({ guest, state: 'in the cluster' as const }));

  const events = parseClusterEvents([...log, ...buildJournal([3, 'c', fenced])], initialEvents, {
    parseEvent: parsePacemakerEvent,
  });

  expect(events.map(describeClusterEvent)).toEqual(['a: lost', 'b: lost', 'a: fenced']);
});
