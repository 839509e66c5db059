import { once } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import {
  type JepsenHistoryLine,
  startClients,
  type ClientRequestSender,
  type ClientLoopOptions,
} from '../../../src/experiment/clients/start-clients.ts';
import { getRequestIntervalMs } from '../../../src/experiment/clients/request-pacer.ts';
import { buildClientActivity } from '../../../src/experiment/report/client-activity.ts';
import { resolveClientConfig, toClientCliArgs } from '../../../src/experiment/clients/client-options.ts';
import { parseLab } from '../../../src/labs/parse-lab.ts';
import { readOperation, runClientCheckers, writeOperation, buildTestHistory } from '../client-operations.ts';
import type { RequestSource } from '../../../src/experiment/clients/request-source.ts';
import type { RecordedRequests, ClientOperation } from '../../../src/experiment/history/requests.ts';
import { checkHistory } from '../../../src/experiment/verdict/checkers/all.ts';
import { collectRequests } from '../../../src/experiment/run/measurement.ts';
import { findLostWrites } from '../../../src/experiment/verdict/checkers/lost-writes.ts';
import { summarizeHistory } from '../../../src/experiment/report/wording/findings.ts';
import { assertDefined } from '../../../src/util/assert-defined.ts';

const readOnly = { programs: { read: 'read.sh' } };

const start = (sendRequest: ClientRequestSender, options: Partial<ClientLoopOptions> = {}) =>
  startClients({
    sendRequest,
    log() {},
    programs: { read: 'read.sh', write: 'write.sh' },
    guests: ['molly', 'frederick'],
    maxDowntimeMs: 60_000,
    ...options,
  });

/** Stops the clients and has them read all data. */
const finish = (clients: RequestSource) => clients.measure(() => true, true);

test('the report marks lost and duplicate writes, long downtime and split-brain', () => {
  const operations = [
    ...[
      writeOperation(1, 0, 1000, 'a'),
      writeOperation(2, 0, 1500, 'a'),
      writeOperation(3, 1000, 5500, 'b'),
      writeOperation(4, 5600, 5700, 'a'),
    ],
    readOperation(6000, 3, 3, 4),
  ];
  const { requests, troubles } = buildClientActivity({ operations, began: 0, maxDowntimeMs: 60_000 });
  expect(requests.map(({ wrong }) => wrong)).toEqual(['lost', 'lost', 'twice', undefined, undefined]);
  expect(troubles).toEqual([
    { from: 1500, to: 5500, message: 'no answer to writes for 4.0 s' },
    { from: 5500, to: 5500, message: 'a and b were active at the same time' },
    { from: 1000, to: 1500, message: '2 writes lost, acknowledged by a' },
  ]);
});

test('a split-brain that also explains lost writes is mentioned once', () => {
  const writes = ['a', 'b', 'a', 'b'].map((instance, n) => writeOperation(n + 1, n * 100, n * 100 + 10, instance));

  const { message } = summarizeHistory(buildTestHistory([...writes, readOperation(1000, 2, 4)]));

  expect(message).toContain('2 acknowledged writes lost');
  expect(message.match(/at the same time/g)).toHaveLength(1);
});

test.for([true, false])('a replica with a constant lag is late, but loses nothing (final: %s)', async (isFinal) => {
  const stored: { number: number; at: number }[] = [];
  const clients = await start(async (number) => {
    if (number !== undefined) stored.push({ number, at: performance.now() });
    const visible = stored.filter(({ at }) => at < performance.now() - 1000);
    return { answered: true, message: visible.map((write) => write.number).join(' ') };
  });
  onTestFinished(clients.stop);
  await expect.poll(() => stored.length).toBeGreaterThan(3);

  const { clients: history } = await clients.measure(() => true, isFinal);

  const missing = findLostWrites(assertDefined(history, 'the history'));
  expect(new Set(missing.map(({ isLate }) => isLate))).toEqual(new Set([true]));
});

test('clients write and read, producing a Jepsen-compatible history', async () => {
  // Numbers from an earlier run are ignored.
  const [stored, lines]: [number[], JepsenHistoryLine[]] = [[5, 6, 6], []];
  const sendRequest = async (number?: number) => {
    if (number !== undefined) stored.push(number);
    return { answered: number !== 1_000_002, message: number === undefined ? stored.join(' ') : 'molly:17' };
  };
  const clients = await start(sendRequest, { log: (line) => lines.push(line) });
  await expect.poll(() => stored.length).toBeGreaterThan(8);
  await finish(clients);
  expect(runClientCheckers(clients.history.operations)).toEqual([]);
  expect(lines.slice(0, 4)).toMatchObject([
    { type: 'invoke', f: 'read', value: [0, null], process: 0, index: 0 },
    { type: 'ok', f: 'read', value: [0, []], process: 0, index: 1 },
    { type: 'invoke', f: 'add', value: [0, 1_000_000], process: 0, index: 2 },
    { type: 'ok', f: 'add', value: [0, 1_000_000], process: 0, index: 3 },
  ]);
  expect(lines.find(({ type }) => type === 'info')).toMatchObject({ f: 'add', value: [0, 1_000_002] });
});

test.for([
  { fastestMs: 1, intervalMs: 30 },
  { fastestMs: 10, intervalMs: 60 },
  { fastestMs: 50, intervalMs: 200 },
  { fastestMs: 100, intervalMs: 300 },
  { fastestMs: 2000, intervalMs: 500 },
])('requests that take $fastestMs ms start every $intervalMs ms', ({ fastestMs, intervalMs }) => {
  expect(getRequestIntervalMs(fastestMs)).toBe(intervalMs);
});

test('slow clients do not pause between requests once the service has recovered', () => {
  expect(getRequestIntervalMs(170, { hasRecovered: true })).toBe(170);
});

test('without a writer, fast clients send ten requests per second', () => {
  expect(getRequestIntervalMs(1, { hasWriter: false })).toBe(100);
});

test('the clients take turns, also while their requests fail at once', async () => {
  let isUp = true;
  const sendRequest = async () => {
    if (isUp) await setTimeout(40);
    return { answered: isUp, message: '' };
  };
  const clients = await start(sendRequest, readOnly);

  isUp = false;
  await expect.poll(() => clients.history.operations.length, { timeout: 30_000 }).toBeGreaterThan(5);
  await clients.stop();

  const [first, ...others] = clients.history.operations;
  const starts = others.map(({ from }) => from).toSorted((a, b) => a - b);
  const intervals = starts.slice(1).map((start, n) => start - (starts[n] ?? 0));
  expect(Math.min(...intervals)).toBeGreaterThan(getRequestIntervalMs((first?.to ?? 0) - (first?.from ?? 0)) / 2);
});

test.for([
  { given: undefined, isEmulated: false, limit: 60_000 },
  { given: undefined, isEmulated: true, limit: 300_000 },
  { given: 60_000, isEmulated: true, limit: 60_000 },
])('the downtime limit is $limit ms with --max-downtime $given, emulated: $isEmulated', (row) => {
  const options = { read: '/bin/true', maxDowntime: row.given };

  const config = resolveClientConfig(parseLab('guests: 2', 'lab.yaml'), options, row.isEmulated);

  expect(config?.maxDowntime).toBe(row.limit);
  expect(toClientCliArgs(options).join(' ').includes('--max-downtime')).toBe(row.given !== undefined);
});

test('a service that answers at once is sent requests at the highest rate', async () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const clients = await start(async () => ({ answered: true, message: '' }), readOnly);
  onTestFinished(clients.stop);
  const sent = clients.history.operations.length;

  // Instant answers yield the shortest interval, which has passed by now.
  vi.advanceTimersByTime(getRequestIntervalMs(0));

  await expect
    .poll(() => clients.history.operations.length, { timeout: 5000 })
    .toBeGreaterThanOrEqual(Math.max(sent, 2) + 1);
});

test('a recovery is noticed while all clients are stuck in earlier requests', async () => {
  const released = new AbortController();
  let stuckRequests = 0;
  let requestsToHang = 0;
  const sendRequest = async () => {
    if (requestsToHang-- <= 0) return { answered: true, message: '' };
    stuckRequests++;
    await once(released.signal, 'abort');
    return { answered: false, message: 'timed out' };
  };
  const clients = await start(sendRequest, readOnly);
  requestsToHang = 4;
  await expect.poll(() => stuckRequests, { timeout: 30_000 }).toBe(4);
  const seen = clients.history.operations.length;

  await expect.poll(() => clients.history.operations.length, { timeout: 30_000 }).toBeGreaterThan(seen);

  const countFailures = vi.fn(
    ({ clients: soFar }: RecordedRequests) => soFar?.operations.filter((op) => !op.answered).length,
  );
  await clients.measure((soFar) => countFailures(soFar) !== undefined, false);
  expect(countFailures).toHaveReturnedWith(4);
  released.abort();
  await clients.stop();
  expect(clients.history.operations.filter(({ error }) => error === 'timed out')).toHaveLength(4);
});

test('a measurement ends with the error that keeps the clients from sending requests', async () => {
  let isBroken = false;
  const sendRequest = () =>
    isBroken ? Promise.reject(new Error('lost the tunnel')) : Promise.resolve({ answered: true, message: '' });
  const clients = await start(sendRequest, readOnly);

  isBroken = true;

  await expect(clients.fromNow().measure(() => false, false)).rejects.toThrow('lost the tunnel');
});

test('clients do not start if the service is failing before any fault', async () => {
  const sendRequest = async () => ({ answered: false, message: 'Connection refused' });
  await expect(start(sendRequest)).rejects.toThrow(
    'the first read failed before any fault was injected: Connection refused',
  );
});

test('clients started by a test do not interfere with those started by lab test', async () => {
  const stored: number[] = [];
  const sendRequest = async (number?: number) => {
    if (number !== undefined) stored.push(number);
    return { answered: true, message: number === undefined ? stored.join(' ') : '' };
  };
  const clientSets = [await start(sendRequest), await start(sendRequest)];
  await expect.poll(() => stored.length).toBeGreaterThan(20);
  for (const clients of clientSets) {
    await finish(clients);
    expect(runClientCheckers(clients.history.operations)).toEqual([]);
  }
});

test('the final read waits for a service that is still starting', async () => {
  let remainingFailures = 0;
  const sendRequest = async (number?: number) => ({
    answered: number !== undefined || remainingFailures-- <= 0,
    message: '',
  });
  const clients = await start(sendRequest);
  remainingFailures = 2;
  await finish(clients);
  expect(clients.history.operations.at(-1)).toMatchObject({ f: 'read', answered: true });
});

test('does not wait indefinitely for a read while writes are succeeding', async () => {
  let canRead = true;
  const clients = await start(async (number) => ({ answered: number !== undefined || canRead, message: '' }), {
    maxDowntimeMs: 200,
  });
  canRead = false;
  expect((await clients.measure(() => true, false)).clients?.operations.at(-1)).toMatchObject({
    f: 'read',
    answered: false,
  });
  await finish(clients);
  expect(runClientCheckers(clients.history.operations)).toContain(
    'the final client read failed, so writes may have been lost',
  );
});

/** Fakes a store whose requests fail while `fails` says so. */
function createStore(fails: (f: ClientOperation['f']) => boolean = () => false) {
  const stored: number[] = [];
  const sendRequest = async (number?: number) => {
    if (fails(number === undefined ? 'read' : 'add')) return { answered: false, message: 'refused' };
    if (number !== undefined) stored.push(number);
    return { answered: true, message: number === undefined ? stored.join(' ') : '' };
  };
  return { stored, sendRequest };
}

test.for([true, false])(
  'every second read failing for good is a failure, with a write client: %s',
  async (hasWriter) => {
    let reads = 0;
    const { sendRequest } = createStore((f) => f === 'read' && ++reads % 2 === 0);
    const clients = await start(sendRequest, { ...(!hasWriter && readOnly), maxDowntimeMs: 1000 });
    const history = buildTestHistory([]);

    const violations = checkHistory({ ...history, ...(await collectRequests(clients, history)) });

    expect(violations).toContainEqual(
      expect.objectContaining({ type: 'failing-requests', stream: hasWriter ? 'reads' : undefined }),
    );
  },
);

test('reads are rare until one fails, and then accompany each write until ten have succeeded', async () => {
  let reads = 0;
  const { stored, sendRequest } = createStore((f) => f === 'read' && ++reads === 2);
  const clients = await start(sendRequest);

  await expect.poll(() => stored.length, { timeout: 30_000 }).toBeGreaterThan(32);
  await clients.stop();

  const kinds = clients.history.operations.map(({ f, answered }) => (answered ? f[0] : 'X')).join('');
  expect(kinds).toMatch(/^a{11}X(ar){10}a{11}r/);
});

test('a later fault must keep the earlier writes, except for those already found to be lost', async () => {
  const { stored, sendRequest } = createStore();
  const clients = await start(sendRequest);
  onTestFinished(clients.stop);
  await expect.poll(() => stored.length, { timeout: 30_000 }).toBeGreaterThan(3);
  stored.shift();
  await finish(clients.fromNow());

  const source = clients.fromNow();
  const lost = stored.shift();
  const { clients: later } = await finish(source);

  expect(findLostWrites(assertDefined(later, 'the requests')).map(({ number }) => number)).toEqual([lost]);
});

test('a read that is in progress when a fault begins need not return the writes that overtook it', async () => {
  const { stored, sendRequest } = createStore();
  const slowRead = Promise.withResolvers<undefined>();
  let reads = 0;
  let storedAtSlowRead = Infinity;
  const clients = await start(async (number) => {
    const isSlow = number === undefined && ++reads === 2;
    if (isSlow) storedAtSlowRead = stored.length;
    const response = await sendRequest(number);
    if (isSlow) await slowRead.promise;
    return response;
  });
  onTestFinished(clients.stop);
  await expect.poll(() => stored.length - storedAtSlowRead, { timeout: 30_000 }).toBeGreaterThan(3);

  const source = clients.fromNow();
  slowRead.resolve(undefined);
  await setTimeout(1);
  const later = assertDefined((await finish(source)).clients, 'the requests');

  expect(later.earlierWrites?.length).toBeGreaterThan(storedAtSlowRead);
  expect(findLostWrites(later)).toEqual([]);
});

test('the error about a rejected first write names its number', async () => {
  const sendRequest = async (number?: number) =>
    number === undefined ? { answered: true, message: '' } : { answered: false, message: 'smallint out of range' };

  await expect(start(sendRequest)).rejects.toThrow(
    'write.sh: the first write (of the number 1000000) failed before any fault was injected: smallint out of range',
  );
});

test('parsing a large read delays neither its own response nor those to other requests', async () => {
  const { stored, sendRequest } = createStore();
  const otherRows = '17\n'.repeat(100_000);
  const write = { isHeld: false, release: Promise.withResolvers<undefined>(), number: NaN };
  const logged: JepsenHistoryLine[] = [];
  const clients = await start(
    async (number) => {
      if (number === undefined) {
        if (!write.isHeld) return sendRequest();
        // The write's response arrives just after the read's.
        setImmediate(write.release.resolve, undefined);
        return { answered: true, message: otherRows + stored.join(' ') };
      }
      if (stored.length === 1 && !write.isHeld) {
        Object.assign(write, { isHeld: true, number });
        await write.release.promise;
      }
      return sendRequest(number);
    },
    { log: (line) => logged.push(line) },
  );
  onTestFinished(clients.stop);
  await expect.poll(() => write.isHeld, { timeout: 30_000 }).toBe(true);

  const { operations } = assertDefined((await finish(clients.fromNow())).clients, 'the requests');

  // The log has the order in which the requests were processed, and the history the order of their responses.
  const isHeldWrite = ({ type, value }: JepsenHistoryLine) => type === 'ok' && value[1] === write.number;
  expect(logged.findIndex(isHeldWrite)).toBeLessThan(
    logged.findLastIndex(({ type, f }) => type === 'ok' && f === 'read'),
  );
  const { operations: all } = clients.history;
  expect(all.findIndex(({ f }) => f === 'read')).toBeLessThan(
    all.findIndex(({ f, numbers }) => f === 'add' && numbers[0] === write.number),
  );
  expect(all).toEqual(all.toSorted((a, b) => a.to - b.to));
  expect(runClientCheckers(operations)).toEqual([]);
});
