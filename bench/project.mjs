// A lab in a directory of its own, run by one build of lab. Uses the user's image cache unless `env` says otherwise.
import { mkdtempSync, writeFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { join } from 'node:path';
import { $ } from 'zx';

const readBusySeconds = () =>
  cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys + times.irq, 0) / 1000;

/** Runs a zx command. Returns its output, the elapsed seconds, and the whole machine's CPU seconds meanwhile. */
export async function measure(start) {
  const before = readBusySeconds();
  const { stdout, duration } = await start();
  return { stdout, seconds: duration / 1000, cpu: readBusySeconds() - before };
}

/**
 * Creates a project. Disposing of it destroys the lab.
 * @param program - the path of lab.js
 * @param definition - `{ template }` or `{ yaml }`, and any further `env`
 * @returns `lab(...args)`, which throws unless lab exits with 0, and returns the same as `measure`
 */
export async function createProject(directory, program, { template, yaml, env }) {
  const cwd = mkdtempSync(join(directory, 'lab-'));
  const run = $({ cwd, quiet: true, env: { ...$.env, XDG_STATE_HOME: join(cwd, 'state'), ...env } });
  const lab = (...args) => measure(() => run`node ${program} ${args}`);
  if (template) await lab('init', '--template', template);
  else writeFileSync(join(cwd, 'lab.yaml'), yaml);
  const timeLibrary = async () =>
    (await run`node ${join(import.meta.dirname, 'library.mjs')} ${join(program, '../index.js')}`).json();
  return { lab, timeLibrary, cwd, [Symbol.asyncDispose]: () => lab('destroy', '--yes') };
}

/** Runs `lab check`, and adds the result of each scenario that has a downtime. */
export async function runCheck({ lab }, ...args) {
  const measured = await lab('check', '--json', ...args);
  const events = measured.stdout.trim().split('\n').map(JSON.parse);
  return { ...measured, scenarios: events.filter(({ downtimeMs }) => downtimeMs !== undefined) };
}
