import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, URL } from 'node:url';
import { $ } from 'zx';
import { inBox } from './box.mjs';
import { lab, row } from './measure.mjs';

/** What is measured, and how many seconds it may take on two quiet cores. */
const goals = {
  'from images to a cluster with proven fencing': 10,
  'lab up without changes': 2,
  'lab destroy': 2,
  'a fresh cluster for a test': 3,
  'lab test finds an early demote': 60,
  'from images to a cluster of 16': 40,
  'from images to a cluster of 32': 120,
};

/**
 * Labs with containers as guests. It first builds the images, which does not count.
 * The 100 tests and the early demote run once.
 */
export async function containers({ directory, runs }) {
  const cache = join(directory, 'cache');
  const [first, again, destroyed, fresh, found, ...large] = Object.keys(goals);
  const results = Object.fromEntries(Object.keys(goals).map((what) => [what, []]));
  const memory = {};
  const inLab = (work, guests) => inBox(directory, cache, work, { hypervisor: 'container', guests });
  const before = processorTimes();

  await inLab(async (up, run) => {
    await run('test', '/bin/true');
    results[fresh].push((await run('test', '/bin/true', '--repeat', '100')) / 100);
  });
  for (let n = 0; n < runs; n++)
    await inLab(async (up, run) => {
      results[first].push((await up()).seconds);
      results[again].push((await up()).seconds);
      results[destroyed].push(await run('destroy', '--yes'));
    });
  results[found].push(await earlyDemote(directory, cache));
  for (const what of Array.from({ length: runs }, () => large).flat()) {
    const guests = Array.from({ length: Number(what.split(' ').at(-1)) }, (_, n) => `n${n + 1}`);
    await inLab(async (up, run) => {
      const used = usedMemory();
      const { seconds } = await up();
      memory[what] = { 'MiB per guest': Math.round((usedMemory() - used) / guests.length) };
      await run('fence-test', '--real', 'n5', '--yes');
      results[what].push(seconds);
    }, guests).catch((error) => {
      // Keep the other results.
      console.error(error.message);
      results[what].push(Infinity);
    });
  }
  const after = processorTimes();
  const stolen = (100 * (after.stolen - before.stolen)) / (after.all - before.all);
  console.error(`The host of this virtual machine took ${stolen.toFixed(1)} % of its processor time.`);
  return Object.entries(goals).map(([what, goal]) => {
    const measured = row('containers', what, results);
    return { ...measured, runs: results[what].length, goal, met: measured.seconds <= goal, ...memory[what] };
  });
}

/**
 * The time of all processors since the boot, and the part of it that a hypervisor gave to other machines
 * (steal in proc(5)).
 */
function processorTimes() {
  const times = readFileSync('/proc/stat', 'utf8').split(/\s+/).slice(1, 9).map(Number);
  return { all: times.reduce((sum, time) => sum + time), stolen: times[7] };
}

/** The memory of all processes on this machine, in MiB, without the cache of files. */
function usedMemory() {
  const lines = readFileSync('/proc/meminfo', 'utf8').matchAll(/^(?:AnonPages|Shmem|SUnreclaim|PageTables): +(\d+)/gm);
  return [...lines].reduce((sum, [, kiB]) => sum + kiB / 1024, 0);
}

/**
 * @returns how many seconds `lab test` needs from images to its verdict on examples/promotable with a mistake
 * @throws if it finds none
 */
async function earlyDemote(directory, cache) {
  const cwd = join(directory, 'promotable');
  cpSync(fileURLToPath(new URL('../examples/promotable', import.meta.url)), cwd, { recursive: true });
  writeFileSync(join(cwd, 'tally'), readFileSync(join(cwd, 'tally'), 'utf8').replace(/.*needed by demote\n/, ''));
  const there = $({
    cwd,
    nothrow: true,
    quiet: true,
    env: { ...$.env, XDG_CACHE_HOME: cache, XDG_STATE_HOME: join(cwd, 'state') },
  });
  const { stdout, duration } = await there`node ${lab} test`;
  await there`node ${lab} sandbox destroy --yes`;
  if (!stdout.includes('lost')) throw new Error(`lab test found no lost write: ${stdout}`);
  return duration / 1000;
}
