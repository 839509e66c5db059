import { once } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import {
  getRequestIntervalMs,
  type JepsenHistoryLine,
  startClients,
} from '../../../src/experiment/clients/start-clients.ts';
import { buildClientActivity } from '../../../src/experiment/report/client-activity.ts';
import { resolveClientConfig, toClientCliArgs } from '../../../src/experiment/clients/client-options.ts';
import { parseLab } from '../../../src/drivers/parse-lab.ts';
import { readOperation, runClientCheckers, writeOperation } from '../client-operations.ts';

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
  const { requests, troubles } = buildClientActivity(operations);
  expect(requests.map(({ wrong }) => wrong)).toEqual(['lost', 'lost', 'twice', undefined, undefined]);
  expect(troubles).toEqual([
    { from: 1500, to: 5500, message: 'no answer for 4.0 s' },
    { from: 5500, to: 5500, message: 'a and b were active at the same time' },
    { from: 1000, to: 1500, message: '2 writes lost, acknowledged by a' },
  ]);
});

test('clients write and read, producing a Jepsen-compatible history', async () => {
  // Numbers from an earlier run are ignored.
  const [stored, lines]: [number[], JepsenHistoryLine[]] = [[5, 6, 6], []];
  const sendRequest = async (number?: number) => {
    if (number !== undefined) stored.push(number);
    return { answered: number !== 1_000_002, message: number === undefined ? stored.join(' ') : 'molly:17' };
  };
  const clients = await startClients(sendRequest, (line) => lines.push(line));
  await expect.poll(() => stored.length).toBeGreaterThan(8);
  await clients.halt();
  await clients.read(60_000);
  expect(runClientCheckers(clients.operations)).toEqual([]);
  expect(lines.slice(0, 4)).toMatchObject([
    { type: 'invoke', f: 'read', value: [0, null], process: 0, index: 0 },
    { type: 'ok', f: 'read', value: [0, [5, 6, 6]], process: 0, index: 1 },
    { type: 'invoke', f: 'add', value: [0, 1_000_000], process: 0, index: 2 },
    { type: 'ok', f: 'add', value: [0, 1_000_000], process: 0, index: 3 },
  ]);
  expect(lines.find(({ type }) => type === 'info')).toMatchObject({ f: 'add', value: [0, 1_000_002] });
});

test.for([
  { fastestMs: 1, intervalMs: 30 },
  { fastestMs: 50, intervalMs: 150 },
  { fastestMs: 2000, intervalMs: 500 },
])('requests that take $fastestMs ms start every $intervalMs ms', ({ fastestMs, intervalMs }) => {
  expect(getRequestIntervalMs(fastestMs)).toBe(intervalMs);
});

test('the clients take turns, also while their requests fail at once', async () => {
  let isUp = true;
  const sendRequest = async () => {
    if (isUp) await setTimeout(40);
    return { answered: isUp, message: '' };
  };
  const clients = await startClients(sendRequest, () => {}, false);

  isUp = false;
  await expect.poll(() => clients.operations.length, { timeout: 30_000 }).toBeGreaterThan(5);
  await clients.halt();

  const [first, ...others] = clients.operations;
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
  const clients = await startClients(
    async () => ({ answered: true, message: '' }),
    () => {},
    false,
  );
  onTestFinished(clients.halt);
  const sent = clients.operations.length;

  // Instant answers yield the shortest interval, which has passed by now.
  vi.advanceTimersByTime(getRequestIntervalMs(0));

  await expect.poll(() => clients.operations.length, { timeout: 5000 }).toBeGreaterThanOrEqual(Math.max(sent, 2) + 1);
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
  const clients = await startClients(sendRequest, () => {}, false);
  requestsToHang = 4;
  await expect.poll(() => stuckRequests, { timeout: 30_000 }).toBe(4);
  const seen = clients.operations.length;

  await expect.poll(() => clients.operations.length, { timeout: 30_000 }).toBeGreaterThan(seen);

  expect(clients.listWithOverdue().filter(({ answered }) => !answered)).toHaveLength(4);
  released.abort();
  await clients.halt();
  expect(clients.operations.filter(({ error }) => error === 'timed out')).toHaveLength(4);
});

test('clients do not start if the service is failing before any fault', async () => {
  const sendRequest = async () => ({ answered: false, message: 'Connection refused' });
  await expect(startClients(sendRequest, () => {})).rejects.toThrow(
    'the first read failed before any fault was injected: Connection refused',
  );
});

test('clients started by a test do not interfere with those started by lab test', async () => {
  const stored: number[] = [];
  const sendRequest = async (number?: number) => {
    if (number !== undefined) stored.push(number);
    return { answered: true, message: number === undefined ? stored.join(' ') : '' };
  };
  const clientSets = [await startClients(sendRequest, () => {}), await startClients(sendRequest, () => {})];
  await expect.poll(() => stored.length).toBeGreaterThan(20);
  for (const clients of clientSets) {
    await clients.halt();
    await clients.read(0);
    expect(runClientCheckers(clients.operations)).toEqual([]);
  }
});

test('the final read waits for a service that is still starting', async () => {
  let remainingFailures = 0;
  const sendRequest = async (number?: number) => ({
    answered: number !== undefined || remainingFailures-- <= 0,
    message: '',
  });
  const clients = await startClients(sendRequest, () => {});
  remainingFailures = 2;
  await clients.halt();
  await clients.read(60_000);
  expect(clients.operations.at(-1)).toMatchObject({ f: 'read', answered: true });
});

test('does not wait indefinitely for a read while writes are succeeding', async () => {
  let canRead = true;
  const clients = await startClients(
    async (number) => ({ answered: number !== undefined || canRead, message: '' }),
    () => {},
  );
  canRead = false;
  expect((await clients.read(200)).at(-1)).toMatchObject({ f: 'read', answered: false });
  await clients.halt();
  await clients.read(0);
  expect(runClientCheckers(clients.operations)).toContain('the final read request failed');
});
