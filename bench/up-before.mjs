// Compares `lab up` on a new two-node container lab with an earlier commit. Uses the user's image cache.
import { homedir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { buildCommit, lab, row, runInterleaved } from './measure.mjs';
import { withSandboxLab } from './sandbox.mjs';

export async function upBefore({ directory, runs, commit }) {
  const cache = process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache');
  const timeUp = (program) => () =>
    withSandboxLab(directory, cache, async (up) => (await up()).seconds, { hypervisor: 'container', program });
  // The warm-up round builds any missing images.
  const results = await runInterleaved(
    { before: timeUp(await buildCommit(commit, directory)), now: timeUp(lab) },
    runs,
  );
  return [row('up-before', 'before', results), row('up-before', 'now', results, { against: 'before', atMost: 1.1 })];
}
