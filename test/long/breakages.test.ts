import { createHash } from 'node:crypto';
import { afterAll, beforeEach, test } from 'vitest';
import { breakableLab, breakages, breakAndRepair, expectWhole } from '../real/breakages.ts';
import { TouchedLab } from '../real/touched-lab.ts';
import { seed, showSeedOnFailure, soakSize } from '../soak.ts';

/*
 * Breaks one lab again and again. Each way comes once, in a random order, before any comes again.
 */

const count = soakSize(3, 100);
const random = (what: string) => createHash('sha256').update(`${seed} ${what}`).digest().readUInt32BE();

const ways = Object.entries(breakages);
const rounds = Array.from({ length: Math.ceil(count / ways.length) }, (_, pass) =>
  ways.toSorted(([a], [b]) => random(`${pass} ${a}`) - random(`${pass} ${b}`)),
)
  .flat()
  .slice(0, count)
  .map(([way, breakage], n) => ({ n: n + 1, way, breakage, victim: random(`${n}`) % 2 ? 'anna' : 'berta' }) as const);

const lab = new TouchedLab('breakages', `${breakableLab}setup: { packages: [pcs] }\n`);
let isWhole = false;

beforeEach(showSeedOnFailure);

// After a round that failed, the next one gets a new lab.
beforeEach(async () => {
  if (isWhole) return;
  await lab.must('destroy', '--yes');
  await lab.must('up');
  await expectWhole(lab);
});
afterAll(() => lab.must('destroy', '--yes'));

test.for(rounds)('round $n: lab up and its hints make the lab whole after $way', async (round) => {
  isWhole = false;
  const seconds = await breakAndRepair(lab, round.breakage, round.victim);
  isWhole = true;
  // The time is shown and not asserted, because it depends on the machine.
  process.stdout.write(`  ${round.n}. ${round.way} (${round.victim}): whole after ${seconds.toFixed(0)} s\n`);
});
