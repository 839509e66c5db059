import { expect, test } from 'vitest';
import { disturbed, points, undisturbed, type Which } from './interruptions/kill-points.ts';

// @module-tag slow

/** These tests interrupt only every N-th change. `npm run test:interruptions` interrupts each one, in every way. */
const strides: readonly (readonly [Which, number])[] = [
  ['default', 36],
  ['document', 28],
];

test.concurrent.each(strides)(
  'the %s lab, killed in the middle of a change, comes to the same world',
  { timeout: 110_000 },
  async (which, stride) => {
    const reference = await undisturbed(which);
    expect(reference.changes, 'changes counted in interruptions/kill-points.ts').toBe(points[which]);
    for (let n = stride; n <= reference.changes; n += stride) {
      const { first, second, world } = await disturbed(which, `kill-during:${n}`);
      expect([first, second], `kill-during:${n}`).toEqual(['SIGKILL', 0]);
      expect(world, `kill-during:${n}`).toEqual(reference.world);
    }
  },
);
