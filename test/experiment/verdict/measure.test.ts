import { describe, expect, test } from 'vitest';
import type { FailoverRule } from '../../../src/experiment/history/fault-history.ts';
import type { LoggedClusterEvent } from '../../../src/experiment/history/events.ts';
import {
  getFirstFaultTime,
  listMeasuredSpans,
  listScenarioOutages,
  measureScenario,
} from '../../../src/experiment/verdict/measure.ts';
import type { ScenarioRecord } from '../../../src/experiment/history/record.ts';
import { describeOutage } from '../../../src/experiment/report/wording/outage.ts';
import { assertDefined } from '../../../src/util/assert-defined.ts';
import { markUnanswered, readOperation } from '../client-operations.ts';
import {
  buildClientRun,
  buildMeasuredRecord,
  buildPowerLoss,
  buildWrites,
  clearedAt,
  faultAt,
  settings,
  buildAttempts,
} from './measured-record.ts';
import { buildRecord, buildViolation, listResults } from './records.ts';

const probed = buildMeasuredRecord('probe');
const history = assertDefined(probed.histories?.[0], 'a history');
const probe = assertDefined(history.probe, 'a probe');

describe('a scenario’s figures', () => {
  test('have no requests if only the probe ran', () => {
    expect(measureScenario(probed)).toEqual({
      downtimeMs: 11_800,
      totalDowntimeMs: 11_800,
      phases: { detectMs: 7300, fenceMs: 2400, startMs: 2100 },
    });
  });

  test('are absent if nothing measured the service', () => {
    expect(measureScenario(buildRecord('power', [], { histories: [buildPowerLoss()] }))).toEqual({});
  });

  test('leave out the outage that moved the service to the targeted guest', () => {
    const short = { ...history, probe: { ...probe, attempts: buildAttempts('...........X.') } };

    expect(measureScenario({ ...probed, histories: [{ ...history, isPreparation: true }, short] }).downtimeMs).toBe(
      100,
    );
  });

  test('leave out an outage before the fault', () => {
    const early = { ...history, probe: { ...probe, attempts: buildAttempts('.XXX..........') } };

    expect(measureScenario({ ...probed, histories: [early] }).downtimeMs).toBe(0);
  });

  test.for([
    { read: 'lacks two writes', last: readOperation(1000, 0), lostWrites: 2 },
    { read: 'fails', last: markUnanswered(readOperation(1000)), lostWrites: undefined },
  ])('count $lostWrites lost writes if the final read $read', ({ last, lostWrites }) => {
    const run = buildClientRun(buildWrites('.X..'), faultAt);
    const clients = { ...run, operations: run.operations.with(-1, last) };

    const figures = measureScenario(buildRecord('power', [], { histories: [buildPowerLoss({ clients })] }));

    expect(figures).toMatchObject({ acknowledgedWrites: 3, lostWrites });
  });

  test('count the requests, but no writes if none was acknowledged', () => {
    const clients = buildClientRun(buildWrites('XXX'), faultAt);

    const figures = measureScenario(buildRecord('power', [], { histories: [buildPowerLoss({ clients })] }));

    expect(figures).toMatchObject({ requests: 4, failedRequests: 3 });
    expect(figures).not.toHaveProperty('lostWrites');
  });

  test.for([
    { first: 'is complete', stored: [0, 1], lostWrites: undefined },
    { first: 'lacks a write', stored: [0], lostWrites: 1 },
  ])('count $lostWrites lost writes if one final read $first and another fails', ({ stored, lostWrites }) => {
    const run = buildClientRun(buildWrites('..'), faultAt);
    const histories = [readOperation(1000, ...stored), markUnanswered(readOperation(1000))].map((last) =>
      buildPowerLoss({ clients: { ...run, operations: run.operations.with(-1, last) } }),
    );

    expect(measureScenario(buildRecord('power', [], { histories })).lostWrites).toBe(lostWrites);
  });

  test('appear once, even if the scenario has several results', () => {
    const results = listResults([{ ...probed, violations: [buildViolation('risk')] }]);

    expect(results.map(({ downtimeMs }) => downtimeMs)).toEqual([11_800, undefined]);
  });
});

describe('a scenario’s timeline', () => {
  /** Builds a record whose probe starts with the fault and makes an attempt every 100 ms. */
  const buildProbed = (pattern: string): ScenarioRecord => ({
    ...probed,
    histories: [{ ...history, probe: { ...probe, began: faultAt, attempts: buildAttempts(pattern) } }],
  });

  test('has the time of the fault and the span of the measurement', () => {
    const record = buildProbed('....');

    expect(getFirstFaultTime(record)).toBe(faultAt);
    expect(listMeasuredSpans(record)).toEqual([{ from: faultAt, to: faultAt + 300 }]);
  });

  test('lists the longest outage first', () => {
    const outages = listScenarioOutages(buildProbed(['', 'XX', 'XXX', 'X', ''].join('.'.repeat(30))));

    expect(outages.map(({ from, to }) => to - from)).toEqual([300, 200, 100]);
  });
});

type Event = readonly [ms: number, state: LoggedClusterEvent['state'], resource?: string, guest?: string];

/** Builds the record of an outage from 0 to 11.8 s after the fault. */
function buildOutage(rule: Partial<FailoverRule>, events: readonly Event[]): ScenarioRecord {
  return {
    ...probed,
    histories: [buildPowerLoss({ probe, rule })],
    events: events.map(([ms, state, resource, guest = 'a']) => ({ at: faultAt + ms, guest, state, resource })),
  };
}

test.for<[string, Partial<FailoverRule>, Event[], string | undefined]>([
  [
    'a crash',
    { detectedBy: 'monitor' },
    [[9000, 'failed', 'web']],
    'detection 9.0 s (web is monitored every 10.0 s), start 2.8 s',
  ],
  [
    'slow fencing',
    {},
    [
      [1000, 'lost'],
      [11_000, 'fenced'],
    ],
    "detection 1.0 s, fencing 10.0 s (lab's fence device, pcmk_delay_base 2.0 s), start 0.8 s",
  ],
  [
    'a planned move',
    { detectedBy: 'immediate', recoversWithoutFencing: true },
    [
      [0, 'stopping', 'web'],
      [8000, 'stopped', 'web'],
      [8100, 'lost'],
    ],
    'stop 8.0 s (slowest action: web stop, 8.0 s), start 3.8 s',
  ],
  [
    'a stop that times out',
    { detectedBy: 'immediate', recoversWithoutFencing: true },
    [
      [0, 'stopping', 'web'],
      [7000, 'failed', 'web'],
      [9000, 'lost'],
      [10_000, 'fenced'],
    ],
    'stop 7.0 s (slowest action: web stop, 7.0 s), fencing 3.0 s, start 1.8 s',
  ],
  [
    'a demotion that fails after a crash',
    { detectedBy: 'monitor' },
    [
      [1000, 'failed', 'web'],
      [1100, 'demoting', 'web'],
      [8000, 'failed', 'web'],
      [10_000, 'fenced'],
    ],
    'detection 1.0 s, stop 7.0 s (slowest action: web demote, 6.9 s), fencing 2.0 s, start 1.8 s',
  ],
  [
    'a partition, in which each side loses the other, and the isolated node stops its resources',
    {},
    [
      [500, 'lost', undefined, 'b'],
      [1000, 'lost'],
      [1100, 'stopping', 'web'],
      [2000, 'fenced', undefined, 'c'],
      [3000, 'stopped', 'web'],
      [4000, 'fenced'],
      [4100, 'starting', 'web', 'b'],
    ],
    'detection 1.0 s, fencing 3.0 s, start 7.8 s (slowest action: web start, 7.7 s)',
  ],
  [
    'a move during which another node stops a resource',
    { detectedBy: 'immediate', recoversWithoutFencing: true },
    [
      [0, 'stopping', 'web', 'b'],
      [8000, 'stopped', 'web', 'b'],
    ],
    'start 11.8 s (slowest action: web stop, 8.0 s)',
  ],
  [
    'an outage that ends before the cluster notices',
    {},
    [
      [100, 'started', 'web'],
      [12_000, 'lost'],
    ],
    undefined,
  ],
  ['a fault whose detection is not logged', { detectedBy: 'immediate' }, [[9000, 'starting', 'web']], undefined],
])('the breakdown of %s', ([, rule, events, breakdown]) => {
  expect(describeOutage(buildOutage(rule, events)).breakdown).toBe(breakdown);
});

test('a node that serves until it is fenced has no detection phase', () => {
  const late = { ...history, probe: { ...probe, began: probe.began + 9000 } };

  expect(measureScenario({ ...probed, histories: [late] }).phases).toEqual({ fenceMs: 700, startMs: 11_100 });
});

test('a failback is explained by the successor’s stop', () => {
  const failback = { ...history, probe: { ...probe, began: clearedAt } };
  const events: LoggedClusterEvent[] = [
    ...(probed.events ?? []),
    { at: clearedAt + 1000, guest: 'b', resource: 'web', state: 'stopping' },
    { at: clearedAt + 4000, guest: 'b', resource: 'web', state: 'stopped' },
  ];

  expect(measureScenario({ histories: [failback], events }).phases).toEqual({ stopMs: 3000, startMs: 8800 });
});

test('a start phase in which requests kept failing says so', () => {
  const attempts = buildAttempts(`${'.'.repeat(10)}${'X'.repeat(118)}${'.X'.repeat(100)}${'.'.repeat(10)}`);

  const { breakdown } = describeOutage({ ...probed, histories: [{ ...history, probe: { ...probe, attempts } }] });

  expect(breakdown).toContain('start 22.1 s (100 of 201 requests still failed after the first response)');
});

test('an outage that only ends with the fault has no phases', () => {
  const record = { ...probed, histories: [{ ...history, probe: { ...probe, began: clearedAt - 5000 } }] };

  expect(measureScenario(record).phases).toBeUndefined();
  expect(describeOutage(record)).toEqual({ breakdown: 'the service did not recover until the fault was cleared' });
});

test('there is no caveat about timeouts that the user has set', () => {
  expect(describeOutage(probed).caveat).toContain('lab chose cluster.token');
  expect(
    describeOutage({ ...probed, settings: { ...settings, defaultKeys: [], labFenceDelayMs: undefined } }).caveat,
  ).toBeUndefined();
});

test.for([
  { maxDowntimeMs: 11_800, message: 'survives power' },
  { maxDowntimeMs: 11_000, message: '10.0.0.9:80 accepted no connection for 11.8 s (limit: 11.0 s)' },
])('with a limit of $maxDowntimeMs ms, the probe’s result is "$message"', ({ maxDowntimeMs, message }) => {
  const record = { ...probed, histories: [{ ...history, probe: { ...probe, maxDowntimeMs } }] };

  expect(listResults([record])).toMatchObject([{ message, downtimeMs: 11_800 }]);
});
