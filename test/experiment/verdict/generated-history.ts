import * as fc from 'fast-check';
import type { TimedRequest } from '../../../src/experiment/history/requests.ts';
import type { HistoryOverrides } from './scripted-history.ts';
import type { FaultHistory } from '../../../src/experiment/history/fault-history.ts';
import { faultAt, buildPowerLoss } from './measured-record.ts';
import { readOperation } from '../client-operations.ts';

/* Generates the requests that a client would record from a service whose true downtime is known. */

/** How a service misbehaves: which of its requests fail, by their time into the outage and their number in it. */
const failureModes = {
  refuses: () => true,
  hangs: () => true,
  'fails every second request': (_: number, n: number) => n % 2 === 0,
  'fails one request in five': (_: number, n: number) => n % 5 === 0,
  'answers one request in ten': (_: number, n: number) => n % 10 !== 9,
  'is up for 1 s in every 4 s': (ms: number) => ms % 4000 < 3000,
};

/** An outage, after `uptimeMs` of health. */
interface TrueOutage {
  readonly uptimeMs: number;
  readonly ms: number;
  readonly mode: keyof typeof failureModes;
}

/** How one stream really behaved, and how it was sampled. */
export interface StreamTruth {
  readonly intervalMs: number;
  readonly latencyMs: number;
  readonly outages: readonly TrueOutage[];
}

/** The streams of one history: two endpoints of the probe, or the writes and the reads. */
export interface ServiceTruth {
  readonly source: 'probe' | 'clients';
  readonly streams: readonly StreamTruth[];
}

export const limitMs = 20_000;
const requestTimeoutMs = 2000;
const measuredMs = 140_000;

const outageArbitrary = fc.record<TrueOutage>({
  // Longer than a fifth of any outage, and than ten requests.
  uptimeMs: fc.integer({ min: 9000, max: 20_000 }),
  ms: fc.integer({ min: 1000, max: 40_000 }),
  mode: fc.constantFrom(...(Object.keys(failureModes) as TrueOutage['mode'][])),
});

/** @param maxOutages - 0 for a healthy stream */
export const generateStream = (maxOutages = 2) =>
  fc.record<StreamTruth>({
    intervalMs: fc.integer({ min: 150, max: 400 }),
    latencyMs: fc.integer({ min: 1, max: 100 }),
    outages: fc.array(outageArbitrary, { maxLength: maxOutages }),
  });

/** A service that goes down again and again, for as long as it is measured. Every outage is within the limit. */
export const generateFlappingStream = () =>
  fc
    .record({
      stream: generateStream(0),
      // Long enough to be steady at any request interval, and short enough to count as flapping.
      cycles: fc.array(
        fc.record<TrueOutage>({
          uptimeMs: fc.integer({ min: 4800, max: 6000 }),
          ms: fc.integer({ min: 2000, max: 15_000 }),
          mode: fc.constantFrom('refuses', 'hangs'),
        }),
        { minLength: 21, maxLength: 21 },
      ),
    })
    .map(({ stream, cycles }): StreamTruth => ({ ...stream, outages: cycles }));

export const generateService = (maxStreams = 2) =>
  fc.record<ServiceTruth>({
    source: fc.constantFrom('probe', 'clients'),
    streams: fc.array(generateStream(), { minLength: 1, maxLength: maxStreams }),
  });

/** Returns a stream's outages, in milliseconds since the fault. */
export function listTrueOutages({ outages }: StreamTruth) {
  let end = 0;
  return outages.map(({ uptimeMs, ms, mode }) => ({ from: end + uptimeMs, to: (end += uptimeMs + ms), mode }));
}

function sendRequests(truth: StreamTruth): readonly TimedRequest[] {
  const { intervalMs, latencyMs } = truth;
  const outages = listTrueOutages(truth);
  return Array.from({ length: measuredMs / intervalMs }, (_, n) => {
    const from = n * intervalMs;
    const outage = outages.find((candidate) => from >= candidate.from && from < candidate.to);
    const elapsedMs = from - (outage?.from ?? 0);
    const answered = !outage || !failureModes[outage.mode](elapsedMs, Math.floor(elapsedMs / intervalMs));
    return { from, to: from + (outage?.mode === 'hangs' ? requestTimeoutMs : latencyMs), answered };
  });
}

const byEnd = (a: TimedRequest, b: TimedRequest) => a.to - b.to;

/**
 * Builds the history of a power loss that the cluster survives, with no data loss.
 * @param alsoFails - makes further requests fail, by their stream's and their own index
 */
export function buildGeneratedHistory(
  { source, streams }: ServiceTruth,
  alsoFails: (stream: number, n: number) => boolean = () => false,
  overrides: HistoryOverrides = {},
): FaultHistory {
  const [first = [], second = []] = streams.map((truth, stream) =>
    sendRequests(truth).map((request, n) => ({ ...request, answered: request.answered && !alsoFails(stream, n) })),
  );
  const common = { began: faultAt, maxDowntimeMs: limitMs };
  if (source === 'probe') {
    const attempts = [first, second].flatMap((requests, n) =>
      requests.map((request) => ({ ...request, endpoint: `10.0.0.9:${80 + n}` })),
    );
    return buildPowerLoss({ probe: { ...common, attempts: attempts.sort(byEnd) }, ...overrides });
  }
  // Every write stores the same number, which keeps the reads short.
  const reads = first.map((request) => ({ ...request, f: 'read', numbers: [0], instance: '' }) as const);
  const writes = second.map((request) => ({ ...request, f: 'add', numbers: [0], instance: '' }) as const);
  const operations = [...[...reads, ...writes].sort(byEnd), readOperation(measuredMs + requestTimeoutMs, 0)];
  return buildPowerLoss({ clients: { ...common, operations }, ...overrides });
}
