import * as fc from 'fast-check';
import { beforeEach, expect, test } from 'vitest';
import { seed, showSeedOnFailure } from '../../seed.ts';
import type { FaultHistory } from '../../../src/experiment/history/fault-history.ts';
import { buildRecord, judgeHistory, exempt } from './records.ts';
import {
  type ServiceTruth,
  listTrueOutages,
  generateService,
  buildGeneratedHistory,
  limitMs,
  generateStream,
  generateFlappingStream,
  type StreamTruth,
} from './generated-history.ts';
import { measureScenario } from '../../../src/experiment/verdict/measure.ts';
import type { HistoryOverrides } from './scripted-history.ts';
import { summarizeHistory } from '../../../src/experiment/report/wording/findings.ts';
import { getScenarioName } from '../../../src/experiment/random-faults/fault-sequence.ts';

const options = { seed, numRuns: 100 };
beforeEach(showSeedOnFailure);

const toRecord = (history: FaultHistory) => buildRecord('power', [], { histories: [history] });
const failsCheck = (history: FaultHistory) => judgeHistory(history).exitCode === 1;

/** Returns the true figures, and how far sampling can take each outage from its true length. */
function getTrueFigures({ streams }: ServiceTruth) {
  const outages = streams.flatMap(listTrueOutages);
  const isDown = (ms: number) => outages.some(({ from, to }) => ms >= from && ms < to);
  const downCentiseconds = Array.from({ length: 12_000 }, (_, n) => isDown(10 * n)).filter(Boolean).length;
  // An outage in which some requests succeed can end up to five requests, or a second and one request, after its last
  // failure.
  const errors = streams.flatMap(({ outages: own, intervalMs, latencyMs }) =>
    own.map(({ mode }) => latencyMs + (/^(refuses|hangs)$/.test(mode) ? intervalMs : 1000 + 5 * intervalMs)),
  );
  return {
    longestMs: Math.max(0, ...outages.map(({ from, to }) => to - from)),
    totalMs: 10 * downCentiseconds,
    errorMs: Math.max(0, ...errors),
    totalErrorMs: 2 * errors.reduce((sum, ms) => sum + ms, 0),
  };
}

test('the figures match the truth', async () => {
  const property = fc.property(generateService(), (service) => {
    const { longestMs, totalMs, errorMs, totalErrorMs } = getTrueFigures(service);

    const { downtimeMs = NaN, totalDowntimeMs = NaN } = measureScenario(toRecord(buildGeneratedHistory(service)));

    expect(Math.abs(downtimeMs - longestMs)).toBeLessThanOrEqual(errorMs);
    expect(Math.abs(totalDowntimeMs - totalMs)).toBeLessThanOrEqual(totalErrorMs);
  });
  await fc.assert(property, options);
});

test('a service fails exactly if it was down for longer than the limit', async () => {
  const property = fc.property(generateService(), (service) => {
    const { longestMs, errorMs } = getTrueFigures(service);
    fc.pre(Math.abs(longestMs - limitMs) > errorMs);

    expect(failsCheck(buildGeneratedHistory(service))).toBe(longestMs > limitMs);
  });
  await fc.assert(property, options);
});

test('making a request fail never improves the verdict or shortens the downtime', async () => {
  const clusters = fc.constantFrom<HistoryOverrides>({}, { fences: false }, { rule: { reaction: 'may-move' } });
  // Failures that are far enough apart to be on the edge of steadiness, and go on for about as long as the limit.
  const failures = fc.array(fc.integer({ min: 1, max: 30 }), { minLength: 8, maxLength: 16 });
  const service = fc.record<ServiceTruth>({
    source: fc.constantFrom('probe', 'clients'),
    streams: fc.tuple(fc.oneof(generateStream(0), generateStream())),
  });
  const property = fc.property(service, clusters, failures, (truth, cluster, steps) => {
    const failed = steps.map((_, n) => steps.slice(0, n + 1).reduce((sum, step) => sum + step));
    const judge = (indexes: readonly number[]) => {
      const history = buildGeneratedHistory(truth, (_, n) => indexes.includes(n), cluster);
      return { fails: Number(failsCheck(history)), downtimeMs: measureScenario(toRecord(history)).downtimeMs ?? NaN };
    };

    const after = judge(failed);

    for (const before of failed.map((_, n) => judge(failed.toSpliced(n, 1)))) {
      expect(after.fails).toBeGreaterThanOrEqual(before.fails);
      expect(after.downtimeMs).toBeGreaterThanOrEqual(before.downtimeMs);
    }
  });
  await fc.assert(property, options);
});

test('a service that flaps fails in every command, whatever its other stream does', async () => {
  const sources = fc.constantFrom('probe', 'clients');
  const streams = fc.tuple(generateFlappingStream(), generateStream(0), fc.boolean());
  const property = fc.property(sources, streams, (source, [flapping, healthy, isFirst]) => {
    const history = buildGeneratedHistory({ source, streams: isFirst ? [flapping, healthy] : [healthy, flapping] });
    const withoutFaults = { fences: true, expectations: [], periods: [], clients: history.clients };

    expect(judgeHistory(history).findings).toEqual(['failed flapping']);
    expect(summarizeHistory(history).message).toMatch(/flapping/);
    if (source === 'clients') expect(summarizeHistory(withoutFaults).message).toMatch(/flapping/);
  });
  await fc.assert(property, options);
});

test('making a request fail never lets a flapping service pass', async () => {
  const shortened = fc.tuple(generateFlappingStream(), fc.integer({ min: 2, max: 6 }));
  const failures = fc.array(fc.nat(400), { maxLength: 12 });
  const property = fc.property(shortened, failures, ([stream, count], failed) => {
    const service = { source: 'probe', streams: [{ ...stream, outages: stream.outages.slice(0, count) }] } as const;
    fc.pre(failsCheck(buildGeneratedHistory(service)));

    expect(failsCheck(buildGeneratedHistory(service, (_, n) => failed.includes(n)))).toBe(true);
  });
  await fc.assert(property, options);
});

test('adding a healthy stream changes neither the verdict nor the downtime', async () => {
  const property = fc.property(generateService(1), generateStream(0), (service, healthy) => {
    const judge = (streams: readonly StreamTruth[]) => {
      const history = buildGeneratedHistory({ ...service, streams });
      const { downtimeMs, totalDowntimeMs } = measureScenario(toRecord(history));
      return { fails: failsCheck(history), downtimeMs, totalDowntimeMs };
    };

    expect(judge([...service.streams, healthy])).toEqual(judge(service.streams));
  });
  await fc.assert(property, options);
});

test('one history gets one verdict from lab check, lab fault random and lab test', async () => {
  const accepted = fc.subarray([exempt('downtime'), exempt('failing-requests')]);
  const property = fc.property(generateService(), fc.boolean(), accepted, (service, fences, exemptions) => {
    const history = buildGeneratedHistory({ ...service, source: 'clients' }, undefined, { fences });
    // The requests end before the fault is cleared, so `lab test` has the same reason to excuse failures.
    const withoutFaults = { fences, expectations: [], periods: [], clients: history.clients };
    const policy = { exemptions, packagedAgentIds: [] };

    const fails = judgeHistory(history, policy).exitCode === 1;

    expect(summarizeHistory(history, policy, getScenarioName('power', fences)).verdict !== 'passed').toBe(fails);
    expect(summarizeHistory(withoutFaults, policy).verdict !== 'passed').toBe(fails);
  });
  await fc.assert(property, options);
});
