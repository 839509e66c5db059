// What commands cost the whole machine: this build against that of an earlier commit. It needs root and perf(1).
import { cpSync, readFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath, URL } from 'node:url';
import { $ } from 'zx';
import { lab, programOf, row } from './measure.mjs';

const busySeconds = () => cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys, 0) / 1000;

/** The commands that are measured, in their order, in a copy of the tutorial. */
const commands = [['up'], ['ssh', 'node1', '--', 'true'], ['status'], ['check', '--jobs', '1'], ['check']];

/** @returns the seconds of a command, and the processor seconds and started programs of the machine meanwhile */
async function costOf(run, argv, counts) {
  const before = busySeconds();
  const { duration } = await run`perf stat -a -x , -o ${counts} -e sched:sched_process_exec -- ${argv}`;
  const [, programs] = /^(\d+),/m.exec(readFileSync(counts, 'utf8'));
  return { seconds: duration / 1000, processor: busySeconds() - before, programs: Number(programs) };
}

/** @returns the cost of each command */
async function inTutorial(cwd, program) {
  cpSync(fileURLToPath(new URL('../examples/tutorial', import.meta.url)), cwd, { recursive: true });
  const run = $({ cwd, quiet: true, env: { ...$.env, XDG_STATE_HOME: join(cwd, 'state') } });
  try {
    // This builds the images that are missing, and does not count.
    await run`node ${program} sandbox up && node ${program} destroy --yes`;
    const costs = [];
    for (const words of commands) costs.push(await costOf(run, ['node', program, ...words], join(cwd, 'counts')));
    return costs;
  } finally {
    await run`node ${program} destroy --yes`;
  }
}

export async function cost({ directory, runs, commit }) {
  const programs = { before: await programOf(commit, directory), now: lab };
  const rounds = { before: [], now: [] };
  for (let n = 0; n < runs; n++)
    for (const [which, program] of Object.entries(programs))
      rounds[which].push(await inTutorial(join(directory, `${which}-${n}`), program));

  return commands.flatMap((words, n) =>
    ['seconds', 'processor', 'programs'].map((unit) => {
      const results = { before: rounds.before.map((all) => all[n][unit]), now: rounds.now.map((all) => all[n][unit]) };
      const { seconds: now, ratio } = row('', 'now', results, { against: 'before' });
      return { what: `lab ${words.join(' ')}`, unit, before: row('', 'before', results).seconds, now, ratio };
    }),
  );
}
