import { expect, test } from 'vitest';
import { readClientHistory } from '../../../src/experiment/run/read-clients.ts';
import type { RunningClients } from '../../../src/experiment/clients/start-clients.ts';
import { buildPowerLoss, buildWrites } from '../verdict/measured-record.ts';

/** Creates clients that complete one more request of `pattern`, a second after the last, each time they are polled. */
function createClients(pattern: string): RunningClients {
  const remaining = [...buildWrites(pattern, 1000)];
  const operations = remaining.splice(0, 1);
  const listWithOverdue = () => {
    operations.push(...remaining.splice(0, 1));
    return operations;
  };
  setImmediate(() => operations.push(...remaining.splice(0, 2)));
  const readAll = () => Promise.resolve(operations);
  return { began: Date.now(), operations, listWithOverdue, readAll, halt: () => Promise.resolve(), summary: () => '' };
}

test.for([
  { until: 'ten requests in a row succeed', pattern: `.X${'.'.repeat(20)}`, requests: 12 },
  { until: 'failures outlast the downtime limit', pattern: '.X'.repeat(10), requests: 10 },
])('the final read waits until $until', async ({ pattern, requests }) => {
  const config = { read: 'read.sh', maxDowntime: 6000 };

  const { operations } = await readClientHistory(createClients(pattern), config, buildPowerLoss(), true);

  expect(operations).toHaveLength(requests);
});
