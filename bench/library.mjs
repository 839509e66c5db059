// Usage: node library.mjs INDEX.JS
// Prints the seconds that the library needs for the commands that change nothing, for the lab in the current directory.
import process from 'node:process';
import { row, runInterleaved } from './measure.mjs';

const { openLab } = await import(process.argv[2]);
const lab = await openLab({ file: 'lab.yaml' });
const calls = { 'no-op up()': () => lab.up(), 'status()': () => lab.status() };

async function time(call) {
  const startedAt = performance.now();
  await call();
  return (performance.now() - startedAt) / 1000;
}

const tasks = Object.fromEntries(Object.entries(calls).map(([what, call]) => [what, () => time(call)]));
const times = await runInterleaved(tasks, 3);
console.log(JSON.stringify(Object.fromEntries(Object.keys(calls).map((what) => [what, row('', what, times).seconds]))));
