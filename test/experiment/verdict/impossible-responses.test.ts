import { expect, test } from 'vitest';
import type { ResourceExpectation } from '../../../src/experiment/history/cluster-state.ts';
import { checkImpossibleResponses } from '../../../src/experiment/verdict/checkers/impossible-responses.ts';
import { writeOperation } from '../client-operations.ts';
import { ip, simulateFault, type StateTimeline, web, webClone } from './scripted-history.ts';

/** Checks a fault during which a write succeeded instantly at each of these times, in milliseconds since it began. */
function checkWritesAt(
  times: readonly number[],
  story: StateTimeline,
  expectations: readonly ResourceExpectation[] = [web],
  serverIds = ['web'],
) {
  const operations = times.map((at, n) => writeOperation(n, at, at));
  const clients = { operations, began: 2_000_000, maxDowntimeMs: 60_000 };
  return checkImpossibleResponses(simulateFault({ story }, { clients, serverIds, expectations }).history);
}

/** The samples from 2 s to 7 s show no server. The last of them may be 1.2 s old. */
const failover = { 0: 'A-', 2: '--', 8: '-A' };

test('two responses while no node runs the service make the run inconclusive', () => {
  expect(checkWritesAt([2000, 5800], failover)).toEqual([
    {
      type: 'inconclusive',
      detail: 'the clients got 2 responses while no node ran web, so they do not measure this lab',
      hint: expect.stringContaining('not through a proxy'),
    },
  ]);
});

test('a single response could be a clock error', () => {
  expect(checkWritesAt([4000], failover)).toEqual([]);
});

test.each([
  ['before the first sample without a server', [1000, 1999]],
  ['while a sample may be out of date', [5801, 7000]],
  ['after the failover', [8000, 9000]],
])('responses %s are possible', (_, times) => {
  expect(checkWritesAt(times, failover)).toEqual([]);
});

test('a service that never comes back cannot respond until the last sample', () => {
  expect(checkWritesAt([5000, 8000], { 0: 'A-', 2: '--' })).toHaveLength(1);
});

test('the clients may use any service, so all must be down', () => {
  expect(checkWritesAt([3000, 4000], { 0: 'A-/A-', 2: '--/A-', 8: '-A/-A' }, [web, ip])).toEqual([]);
  expect(checkWritesAt([3000, 4000], { 0: 'A-/A-', 2: '--/--', 8: '-A/-A' }, [web, ip])).toMatchObject([
    { detail: expect.stringContaining('no node ran web and ip,') },
  ]);
});

test('a resource that was not sampled may have served the clients', () => {
  expect(checkWritesAt([3000, 4000], failover, [web, ip])).toEqual([]);
});

test('a clone counts only if it is a server', () => {
  const helper = { ...webClone, id: 'ping' };

  expect(checkWritesAt([3000, 4000], failover, [web, helper])).toHaveLength(1);
  expect(checkWritesAt([3000, 4000], failover, [webClone])).toHaveLength(1);
  expect(checkWritesAt([3000, 4000], failover, [webClone], [])).toEqual([]);
});
