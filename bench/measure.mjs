import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath, URL } from 'node:url';
import { $ } from 'zx';

export const lab = fileURLToPath(new URL('../dist/lab.js', import.meta.url));

/** Builds an earlier commit under `directory`, unless it is already built, and returns the path to its lab.js. */
export async function buildCommit(commit, directory) {
  const clone = join(directory, 'earlier');
  if (!existsSync(clone)) {
    const revision = sh('git', 'rev-parse', `${commit}^{commit}`).trim();
    await $`git clone --quiet . ${clone}`;
    await $({ cwd: clone, quiet: true })`git checkout --quiet ${revision} && npm ci && npm run build`;
  }
  return join(clone, 'dist/lab.js');
}

/** Runs a command and returns its stdout. Throws if it fails. */
export function sh(program, ...args) {
  return $.sync`${[program, ...args]}`.stdout;
}

/** Runs `work` with a temporary directory. */
export async function withTempDirectory(work) {
  const directory = mkdtempSync(join(tmpdir(), 'lab-bench-'));
  try {
    return await work(directory);
  } finally {
    // An unprivileged user's images are owned by subordinate IDs (subuid(5)).
    const asOwner = process.getuid() === 0 ? [] : ['unshare', '--map-auto', '--map-root-user'];
    await $({ nothrow: true })`${asOwner} rm -rf ${directory} || rm -rf ${directory}`;
  }
}

/** Runs a command and returns the elapsed seconds. Rejects if it fails. */
export function run([program, ...args]) {
  return new Promise((resolve, reject) => {
    const startedAt = performance.now();
    const child = spawn(program, args, { stdio: ['ignore', 'ignore', 'pipe'] });
    let stderr = '';
    child.stderr.on('data', (chunk) => (stderr += chunk));
    child.on('error', reject);
    child.on('close', (code) => {
      if (code === 0) resolve((performance.now() - startedAt) / 1000);
      else reject(new Error(`${[program, ...args].join(' ')} exited with ${code}: ${stderr}`));
    });
  });
}

/**
 * Runs the tasks interleaved (A B A B …): `warmUps` untimed rounds, then `runs` timed ones.
 * @param tasks - functions that resolve to a duration in seconds, by name
 * @returns the durations, by name
 */
export async function runInterleaved(tasks, runs, warmUps = 1) {
  const results = Object.fromEntries(Object.keys(tasks).map((name) => [name, []]));
  for (let n = -warmUps; n < runs; n++)
    for (const [name, task] of Object.entries(tasks)) {
      const seconds = await task();
      if (n >= 0) results[name].push(seconds);
    }
  return results;
}

function median(numbers) {
  return [...numbers].sort((a, b) => a - b)[numbers.length >> 1];
}

const rounded = (number) => Number(number.toFixed(3));

/**
 * Builds a table row with the median of `what` and its median pairwise ratio to `against`.
 * `atMost` is the maximum allowed ratio.
 * @param results - the result of `runInterleaved`
 */
export function row(bench, what, results, { against, atMost } = {}) {
  const times = results[what];
  const summary = {
    bench,
    what,
    seconds: rounded(median(times)),
    min: rounded(Math.min(...times)),
    max: rounded(Math.max(...times)),
  };
  if (against === undefined) return summary;
  const ratio = rounded(median(times.map((time, n) => time / results[against][n])));
  return { ...summary, against, ratio, ...(atMost && { 'at most': atMost, met: ratio <= atMost }) };
}
