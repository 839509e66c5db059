import { expect, test } from 'vitest';
import { RequestPacer } from '../../../src/experiment/clients/request-pacer.ts';

/** Returns a pacer that has seen one read, from time 0, and then twenty instant writes. */
function createPacer(readMs: number): RequestPacer {
  const pacer = new RequestPacer(true);
  pacer.finish(pacer.start('read', 0), true, readMs);
  for (let n = 0; n < 20; n++) pacer.finish(pacer.start('add', readMs), true, readMs);
  return pacer;
}

/** Starts requests until there is no room, and returns how many that were. */
function fill(pacer: RequestPacer, f: 'add' | 'read', now: number): number {
  let count = 0;
  for (; pacer.hasRoom(f, now); count++) pacer.start(f, now);
  return count;
}

test.for([
  { readMs: 50, limit: 3 },
  { readMs: 1800, limit: 2 },
  { readMs: 2600, limit: 1 },
  { readMs: 9000, limit: 1 },
])('reads that take $readMs ms run $limit at a time, and do not hold up the writes', ({ readMs, limit }) => {
  const pacer = createPacer(readMs);

  expect([fill(pacer, 'read', readMs), fill(pacer, 'add', readMs)]).toEqual([limit, 3]);
});

test('slow reads take a third of the time, unless a verdict is waiting for them', () => {
  const pacer = createPacer(2000);

  expect([pacer.listDueKinds(5900), pacer.listDueKinds(6000)]).toEqual([['add'], ['add', 'read']]);
  pacer.isMeasuring = true;
  expect(pacer.listDueKinds(2000)).toEqual(['add', 'read']);
});

test('a slow read counts as hanging only after three times its usual duration', () => {
  const pacer = createPacer(2000);
  pacer.start('read', 2000);

  expect([pacer.listDueKinds(7900), pacer.listDueKinds(8100)]).toEqual([['add'], ['add', 'read']]);
});

test.for([
  { slowReads: 1, limit: 3 },
  { slowReads: 5, limit: 1 },
])('after a fast read and $slowReads that took 3 s, reads run $limit at a time', ({ slowReads, limit }) => {
  const pacer = createPacer(50);
  let now = 50;
  for (let n = 0; n < slowReads; n++) pacer.finish(pacer.start('read', now), true, (now += 3000));

  expect(fill(pacer, 'read', now)).toBe(limit);
});
