import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, URL } from 'node:url';
import { $ } from 'zx';
import { inTurn, lab, row } from './measure.mjs';

/** The goals are in seconds, on two quiet cores. */
const resources = [
  { name: 'anything', goal: 120, packages: [], run: [] },
  { name: 'pgsql', goal: 360, packages: ['postgresql'], run: ['systemctl disable --now postgresql'] },
];

/**
 * `lab check` of one resource on two containers, against `lab down` and `lab up` of the same lab.
 * It uses the user's cache.
 */
export async function check({ directory, runs }) {
  const rows = [];
  for (const { name, goal, ...setup } of resources) {
    const cwd = join(directory, name);
    mkdirSync(cwd);
    cpSync(fileURLToPath(new URL(`check/${name}.xml`, import.meta.url)), join(cwd, 'resources.xml'));
    const guests = { molly: {}, frederick: {} };
    const spec = {
      name,
      hypervisor: 'container',
      host: 'sandbox',
      guests,
      setup,
      cluster: { resources: 'resources.xml' },
    };
    writeFileSync(join(cwd, 'lab.yaml'), JSON.stringify(spec));
    const run = $({ cwd, quiet: true, env: { ...$.env, XDG_STATE_HOME: join(directory, 'state') } });
    const checked = async () => {
      // Debian's agents have mistakes, so the exit code may be 1.
      const { stdout, stderr, duration } = await run`node ${lab} check`.nothrow();
      if (!/^ {2}ok +runs on one guest only/m.test(stdout))
        throw new Error(`lab check ended early:\n${stdout}${stderr}`);
      return duration / 1000;
    };
    const restarted = async () => (await run`node ${lab} down && node ${lab} up`).duration / 1000;
    try {
      await run`node ${lab} up`;
      const tasks = { [`lab check, ${name}`]: checked, 'lab down, lab up': restarted };
      const measured = row('check', `lab check, ${name}`, await inTurn(tasks, runs, 0), {
        against: 'lab down, lab up',
      });
      rows.push({ ...measured, goal, met: measured.seconds <= goal });
    } finally {
      await run`node ${lab} destroy --yes`;
    }
  }
  return rows;
}
