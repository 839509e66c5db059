// Where people wait, with containers: this build against that of an earlier commit.
import { homedir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { inBox } from './box.mjs';
import { lab, programOf, row } from './measure.mjs';

const sixteen = Array.from({ length: 16 }, (_, n) => `n${n + 1}`);

export async function waits({ directory, runs, commit }) {
  const programs = { before: await programOf(commit, directory), now: lab };
  const cache = process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache');
  const inLab = (program, guests, work) => inBox(directory, cache, work, { hypervisor: 'container', program, guests });
  /** For each thing that is measured, the seconds of each program. */
  const seconds = {};
  const note = (what, which, time) => (seconds[what] ??= { before: [], now: [] })[which].push(time);

  // This builds the images that are missing, and does not count.
  for (const program of Object.values(programs)) await inLab(program, undefined, (_, run) => run('sandbox', 'up'));
  for (let n = 0; n < runs; n++)
    for (const [which, program] of Object.entries(programs)) {
      await inLab(program, undefined, async (up, run) => {
        note('lab up, two nodes', which, (await up()).seconds);
        note('lab fence-test --real molly', which, await run('fence-test', '--real', 'molly', '--yes'));
      });
      await inLab(program, sixteen, async (up) => note('lab up, 16 nodes', which, (await up()).seconds));
    }
  return sideBySide(seconds);
}

/** A row for each thing that was measured. @param seconds for each thing, the lists `before` and `now` */
export const sideBySide = (seconds) =>
  Object.entries(seconds).map(([what, results]) => ({
    what,
    before: row('', 'before', results).seconds,
    now: row('', 'now', results).seconds,
    ratio: row('', 'now', results, { against: 'before' }).ratio,
  }));
