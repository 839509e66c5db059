import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath, URL } from 'node:url';
import { $ } from 'zx';

export const lab = fileURLToPath(new URL('../dist/lab.js', import.meta.url));

/** Builds an earlier commit below `directory`, once. @returns the path of its program */
export async function programOf(commit, directory) {
  if (commit === undefined) throw new Error('name the commit to compare with: --commit=REVISION');
  const clone = join(directory, 'earlier');
  if (!existsSync(clone)) {
    const revision = sh('git', 'rev-parse', `${commit}^{commit}`).trim();
    await $`git clone --quiet . ${clone}`;
    await $({ cwd: clone, quiet: true })`git checkout --quiet ${revision} && npm ci && npm run build`;
  }
  return join(clone, 'dist/lab.js');
}

/** @returns what the command printed @throws if it fails */
export function sh(program, ...args) {
  return $.sync`${[program, ...args]}`.stdout;
}

/** Runs `work` with a new directory, and removes the directory. */
export async function inScratch(work) {
  const directory = mkdtempSync(join(tmpdir(), 'lab-bench-'));
  try {
    return await work(directory);
  } finally {
    // The images of an ordinary user belong to his subordinate ids (subuid(5)).
    const asOwner = process.getuid() === 0 ? [] : ['unshare', '--map-auto', '--map-root-user'];
    await $({ nothrow: true })`${asOwner} rm -rf ${directory} || rm -rf ${directory}`;
  }
}

/** @returns how many seconds a command took @throws if it fails */
export function run([program, ...args]) {
  return new Promise((resolve, reject) => {
    const began = performance.now();
    const child = spawn(program, args, { stdio: ['ignore', 'ignore', 'pipe'] });
    let stderr = '';
    child.stderr.on('data', (chunk) => (stderr += chunk));
    child.on('error', reject);
    child.on('close', (code) => {
      if (code === 0) resolve((performance.now() - began) / 1000);
      else reject(new Error(`${[program, ...args].join(' ')} ended with ${code}: ${stderr}`));
    });
  });
}

/**
 * Runs the tasks in turn, A B A B …, once uncounted and then `runs` times.
 * @param tasks name to a function that resolves with seconds
 * @returns name to a list of seconds
 */
export async function inTurn(tasks, runs, uncounted = 1) {
  const results = Object.fromEntries(Object.keys(tasks).map((name) => [name, []]));
  for (let n = -uncounted; n < runs; n++)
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
 * A row of the table: the median of `what`, and its ratio to `against`, taken pair by pair.
 * @param results of inTurn
 * @param atMost the ratio that is allowed
 */
export function row(bench, what, results, { against, atMost } = {}) {
  const times = results[what];
  const made = {
    bench,
    what,
    seconds: rounded(median(times)),
    min: rounded(Math.min(...times)),
    max: rounded(Math.max(...times)),
  };
  if (against === undefined) return made;
  const ratio = rounded(median(times.map((time, n) => time / results[against][n])));
  return { ...made, against, ratio, ...(atMost && { 'at most': atMost, met: ratio <= atMost }) };
}
