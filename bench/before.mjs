// This build against that of an earlier commit. Both do the same things in turn, with the images of the user's cache.
import { cpSync, mkdirSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath, URL } from 'node:url';
import { $ } from 'zx';
import { inBox } from './box.mjs';
import { inTurn, lab, programOf, run, sh } from './measure.mjs';
import { sideBySide } from './waits.mjs';

export async function before({ directory, runs, commit, hypervisor }) {
  const programs = { before: await programOf(commit, directory), now: lab };
  /** For each thing that is measured, the seconds of each program. */
  const seconds = {};
  const note = (what, which, time) => (seconds[what] ??= { before: [], now: [] })[which].push(time);

  for (const [what, args] of Object.entries(withoutGuests(directory, programs))) {
    const task = (which) => () => run(['node', programs[which], ...args(which)]);
    seconds[what] = await inTurn({ before: task('before'), now: task('now') }, Math.max(runs, 9));
  }
  // Round 0 builds the images that are missing, and does not count.
  for (const program of Object.values(programs)) await lifeOfLab(directory, program, hypervisor);
  for (let n = 0; n < runs; n++)
    for (const [which, program] of Object.entries(programs))
      await lifeOfLab(directory, program, hypervisor, (what, time) => note(`${hypervisor}: ${what}`, which, time));
  if (hypervisor === 'container')
    for (const [which, program] of Object.entries(programs))
      for (const time of await betweenFaults(join(directory, which), program)) note('between two faults', which, time);

  return sideBySide(seconds);
}

/** The commands that start no guests. Each is a function from the name of a program to its arguments. */
function withoutGuests(directory, programs) {
  const on = (name) => ['--host', `simulated:${join(directory, `world-${name}`)}`];
  for (const [which, program] of Object.entries(programs)) sh('node', program, 'up', '--yes', ...on(which));
  return {
    'lab --help': () => ['--help'],
    'lab status, simulated': (which) => ['status', ...on(which)],
    'lab up without changes, simulated': (which) => ['up', ...on(which)],
  };
}

/** @param note gets what was measured, and its seconds. Without it, lab only builds its images */
function lifeOfLab(directory, program, hypervisor, note) {
  const cache = process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache');
  const work = async (up, run) => {
    if (!note) return run('sandbox', 'up');
    note('lab up from images', (await up()).seconds);
    note('lab up without changes', (await up()).seconds);
    note('lab down, then lab up', (await run('down')) + (await up()).seconds);
    await run('test', '/bin/true');
    note('a fresh cluster for a test', (await run('test', '/bin/true', '--repeat', '10')) / 10);
    note('lab destroy', await run('destroy', '--yes'));
  };
  return inBox(directory, cache, work, { hypervisor, program });
}

/**
 * Runs `lab fault random` on examples/promotable.
 * @returns the seconds from `lab fault end` to the next fault, for the first five faults
 */
async function betweenFaults(cwd, program) {
  mkdirSync(cwd);
  cpSync(fileURLToPath(new URL('../examples/promotable', import.meta.url)), cwd, { recursive: true });
  const there = $({ cwd, quiet: true, env: { ...$.env, XDG_STATE_HOME: join(cwd, 'state') } });
  try {
    await there`node ${program} up`;
    const times = [];
    let endedAt;
    const random = there`node ${program} fault random --for 1h`.nothrow();
    for await (const line of random) {
      if (line.endsWith('lab fault end')) endedAt = performance.now();
      else if (line.includes('  lab fault ') && endedAt !== undefined) {
        times.push((performance.now() - endedAt) / 1000);
        endedAt = undefined;
        if (times.length === 5) await random.kill();
      }
    }
    if (times.length < 5) throw new Error(`lab fault random ended early: ${await random}`);
    return times;
  } finally {
    await there`node ${program} sandbox destroy --yes`;
  }
}
