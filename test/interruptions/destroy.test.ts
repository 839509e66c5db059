import { hash } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { destroyed, fromNothing } from './kill-points.ts';

// `npm run test:interruptions`: `lab destroy --name` of a lab that is half built, or half destroyed, leaves the dom0 as
// it was.

/** Every so many changes of `lab up`, and of `lab destroy`. */
const stride = process.env.LAB_INTERRUPTIONS === 'sample' ? 29 : Number(process.env.LAB_STRIDE ?? 4);
const points = (last: number) => Array.from({ length: Math.ceil(last / stride) }, (_, n) => 1 + n * stride);

const emptyFile = `600 ${hash('sha256', '')}`;

/**
 * A known gap. Without the copy of lab.yaml, `lab destroy --name` does not know that the lab uses xm,
 * whose locks have another path.
 */
const emptyLocksOfXm = {
  '/var/run/cluster-lab': '755 ',
  '/var/run/cluster-lab/lolcats.lock': emptyFile,
  '/var/run/cluster-lab/lolcats.lock.work': emptyFile,
};

describe.concurrent.each(fromNothing)('the %s lab', (which) => {
  test.each(points(60).flatMap((n) => [`kill-during:${n}`, `kill-after:${n}`]))(
    'destroyed after up died by %s',
    async (up) => {
      const { code, hasCopy, before, after } = await destroyed(which, { up });
      expect(code).toBe(0);
      expect(after).toEqual(which === 'document' && !hasCopy ? { ...before, ...emptyLocksOfXm } : before);
    },
  );

  test.each(points(24).flatMap((n) => [`kill-before:${n}`, `kill-during:${n}`]))(
    'destroyed again after %s',
    async (interruption) => {
      const { code, before, after } = await destroyed(which, { destroy: [interruption] });
      expect(code).toBe(0);
      expect(after).toEqual(before);
    },
  );
});
