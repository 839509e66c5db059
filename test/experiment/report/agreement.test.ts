import { stripVTControlCharacters } from 'node:util';
import { expect, test, vi } from 'vitest';
import { createJsonCheckView, createTextCheckView } from '../../../src/cli/reporters/check.ts';
import { renderCheckJunit } from '../../../src/experiment/check/check-junit.ts';
import type { CheckRecording, ScenarioRecord } from '../../../src/experiment/history/record.ts';
import { mergeClientActivity } from '../../../src/experiment/report/client-activity.ts';
import type { TimedVerdict } from '../../../src/experiment/report/data.ts';
import type { ScenarioResult } from '../../../src/experiment/report/wording/results.ts';
import type { ExperimentRunner } from '../../../src/experiment/run/experiment.ts';
import { addOutcomeToReport } from '../../../src/experiment/run/report-verdicts.ts';
import { applyPolicy } from '../../../src/experiment/verdict/policy.ts';
import { findElement, getChildElements, parseXml } from '../../../src/formats/xml.ts';
import { assertDefined } from '../../../src/util/assert-defined.ts';
import { readOperation, writeOperation } from '../client-operations.ts';
import { buildPowerLoss, buildWrites, clearedAt, faultAt } from '../verdict/measured-record.ts';
import { buildRecord } from '../verdict/records.ts';
import { readRecording, recordingNames } from '../verdict/saved-recordings.ts';
import type { ClientOperation } from '../../../src/experiment/history/requests.ts';

/* The terminal, the JSON output, the JUnit file and the HTML report must tell the same story. */

/** Returns what a view prints for each result, and at the end of the run. */
function print(createView: typeof createTextCheckView, results: readonly ScenarioResult[], exitCode: 0 | 1) {
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  const capture = (action: () => void) => {
    write.mockClear();
    action();
    return stripVTControlCharacters(write.mock.calls.map(([text]) => String(text)).join(''));
  };
  try {
    const view = createView();
    view.onEvent({ event: 'resource', resource: 'web', contains: [], endpoints: [], measuredBy: 'write-client' });
    const rows = results.map((result) => capture(() => view.onEvent(result)));
    return { rows, end: capture(() => view.onEnd({ results, exitCode, gaps: [], isAborted: false, report: '' })) };
  } finally {
    write.mockRestore();
  }
}

function parseJunit(xml: string) {
  return getChildElements(parseXml(xml, 'testsuite', 'junit.xml'), 'testcase').map((testCase) => {
    const list = findElement(testCase, 'properties');
    const properties = list ? getChildElements(list, 'property') : [];
    return {
      name: testCase.attributes.name,
      outcome: ['failure', 'error', 'skipped'].find((name) => findElement(testCase, name)),
      failure: findElement(testCase, 'failure')?.attributes.message,
      figures: new Map(properties.map(({ attributes }) => [attributes.name, attributes.value])),
    };
  });
}

/** Renders a recording in all four formats. */
function render(recording: CheckRecording) {
  const { outcomes, exitCode } = applyPolicy(recording);
  const judged: TimedVerdict[] = [];
  const results = outcomes.flatMap((outcome) =>
    addOutcomeToReport({ report: { judged } } as ExperimentRunner, outcome),
  );
  const runs = recording.records.flatMap(({ histories = [] }) => histories.flatMap(({ clients }) => clients ?? []));
  return {
    terminal: print(createTextCheckView, results, exitCode),
    json: print(createJsonCheckView, results, exitCode).rows.map((line) => JSON.parse(line) as ScenarioResult),
    junit: parseJunit(renderCheckJunit(results, [])),
    judged,
    chart: mergeClientActivity(runs, 0) ?? { requests: [], troubles: [] },
  };
}

function toRecording(operations: readonly ClientOperation[], began: number): CheckRecording {
  const histories = [buildPowerLoss({ clients: { operations, began, maxDowntimeMs: 20_000 } })];
  const records: ScenarioRecord[] = [buildRecord('power', [], { histories })];
  return { records, exemptions: [], packagedAgentIds: [] };
}

const writes = [1, 2, 3].map((n) => writeOperation(n, 10 * n, 10 * n + 1));

/** What no saved recording has. */
const scripted: Readonly<Record<string, CheckRecording>> = {
  'late writes': toRecording([...writes, readOperation(40, 1), readOperation(50, 1, 2, 3)], faultAt),
  'late and lost writes': toRecording([...writes, readOperation(40), readOperation(50, 1, 2)], faultAt),
  'an outage that never ends': toRecording(buildWrites(`..${'X'.repeat(720)}`), clearedAt - 30_000),
};

const junitOutcomes = {
  passed: undefined,
  warning: undefined,
  failed: 'failure',
  unknown: 'error',
  skipped: 'skipped',
};
const squeeze = (text = '') => text.replaceAll(/\s+/g, ' ').trim();
const sum = (numbers: readonly (number | undefined)[]) => numbers.reduce<number>((total, n = 0) => total + n, 0);

test.for([...recordingNames, ...Object.keys(scripted)])('all formats agree on %s', (name) => {
  const { terminal, json, junit, judged, chart } = render(scripted[name] ?? readRecording(name));

  expect(new Set(junit.map((testCase) => testCase.name)).size).toBe(json.length);
  expect(judged.map(({ verdict }) => verdict)).toEqual(json.map(({ verdict }) => verdict));
  expect(junit.map(({ outcome }) => outcome)).toEqual(json.map(({ verdict }) => junitOutcomes[verdict]));
  for (const [n, result] of json.entries()) {
    const { verdict, message, downtimeMs, neverRecovered, lostWrites, lateWrites, acknowledgedWrites } = result;
    const seconds = downtimeMs === undefined ? '' : `${(downtimeMs / 1000).toFixed(1)} s`;
    const downtime = neverRecovered ? `≥ ${seconds}` : seconds;
    const formatShare = (count?: number) => (count === undefined ? '' : `${count} of ${acknowledgedWrites ?? 0}`);
    const { cells = {} } = judged[n]?.figures ?? {};
    const [firstLine = ''] = message.split('\n');

    if (verdict !== 'skipped')
      expect(squeeze(terminal.rows[n]?.split('\n')[0]).replace(/^\w+/, (word) => word.toLowerCase())).toBe(
        squeeze(`${verdict} ${firstLine} ${downtime} ${formatShare(lostWrites)}`),
      );
    if (verdict === 'failed') expect(squeeze(junit[n]?.failure)).toBe(squeeze(message));
    for (const [key, value] of Object.entries({ downtimeMs, neverRecovered, lostWrites, lateWrites }))
      expect(junit[n]?.figures.get(key), key).toBe(value?.toString());
    expect(judged[n]?.message.split('\n')[0]).toBe(firstLine);
    expect([cells.downtime ?? '', cells['lost writes'] ?? '', cells['late writes'] ?? '']).toEqual([
      downtime,
      formatShare(lostWrites),
      formatShare(lateWrites),
    ]);
    const [drawn = { from: 0, to: 0 }] = judged[n]?.availability?.outages ?? [];
    expect(Math.round(drawn.to - drawn.from)).toBe(downtimeMs ?? 0);
  }
  for (const [wrong, key, label] of [
    ['lost', 'lostWrites', /^(\d+) writes? lost/],
    ['late', 'lateWrites', /^(\d+) writes? temporarily missing/],
  ] as const) {
    const total = sum(json.map((result) => result[key]));
    expect(chart.requests.filter((request) => request.wrong === wrong)).toHaveLength(total);
    expect(sum(chart.troubles.map(({ message }) => Number(label.exec(message)?.[1] ?? 0)))).toBe(total);
  }
});

test('late writes are not lost in any format', () => {
  const { terminal, json, chart } = render(assertDefined(scripted['late writes'], 'a recording'));

  expect(json).toMatchObject([{ violations: [{ type: 'stale-reads' }], lostWrites: 0, lateWrites: 2 }]);
  expect(terminal.end).toContain('0 of 3 acknowledged writes lost');
  expect(chart.troubles.map(({ message }) => message)).toEqual(['2 writes temporarily missing from reads']);
});

test('an outage that never ended is a lower bound in every format, and no recovery', () => {
  const { terminal, json, chart } = render(assertDefined(scripted['an outage that never ends'], 'a recording'));

  expect(json).toMatchObject([
    { message: 'clients got no response for at least 71.9 s (limit: 20.0 s)', neverRecovered: true },
  ]);
  expect(squeeze(terminal.end)).toContain(
    'longest outage: at least 71.9 s, in scenario "power" ' +
      'the service had not recovered when the measurement ended, although the fault had been cleared',
  );
  expect(chart.troubles.map(({ message }) => message)).toEqual(['no answer to writes for at least 71.9 s']);
});
