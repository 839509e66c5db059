import { beforeAll, describe, expect, test } from 'vitest';
import { disturbed, labs, points, undisturbed, type Which } from './kill-points.ts';

// `npm run test:interruptions`: every change of each lab, each gone wrong in every way. That takes hours.

/**
 * With LAB_INTERRUPTIONS=sample, as in .ci/run, each way takes every 60th change, and other ones than the other ways.
 */
const isChosen = (change: number, way: number) =>
  process.env.LAB_INTERRUPTIONS !== 'sample' || (change + way * 15) % 60 === 5;

const ways = ['kill-before', 'kill-during', 'kill-after', 'fail'];

describe.each(Object.keys(labs) as Which[])('the %s lab', (which) => {
  let reference: Awaited<ReturnType<typeof undisturbed>>;
  beforeAll(async () => {
    reference = await undisturbed(which);
  });

  test('the points below are all there are', () => {
    expect(reference.changes).toBe(points[which]);
  });

  const changes = Array.from({ length: points[which] }, (_, n) => n + 1);
  const cases = ways.flatMap((how, way) => changes.filter((n) => isChosen(n, way)).map((n) => [how, n] as const));

  test.concurrent.each(cases)('%s, change %i', async (how, n) => {
    const { first, second, world } = await disturbed(which, `${how}:${n}`);
    expect(first).toBe(how === 'fail' ? 1 : 'SIGKILL');
    expect(second).toBe(0);
    expect(world).toEqual(reference.world);
  });
});
