// Compares lab with a bare script that only starts the same programs, and waits for the cluster (bare-cluster.sh).
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { URL } from 'node:url';
import { lab as program, row, runInterleaved } from './measure.mjs';
import { createProject, runCheck } from './project.mjs';

const script = readFileSync(new URL('bare-cluster.sh', import.meta.url), 'utf8');

export async function baselines({ directory, runs }) {
  await using project = await createProject(directory, program, { template: 'web' });
  const { lab, cwd } = project;
  const runBare = async (action) =>
    Number((await lab('sandbox', 'ssh', '--', 'bash', '-c', script, 'bash', action)).stdout);
  const afterShutdown = (start) => () => lab('down').then(start);
  await lab('up');

  const starts = await runInterleaved(
    {
      'bare script': afterShutdown(() => runBare('start')),
      'lab up after lab down': afterShutdown(async () => (await lab('up')).seconds),
    },
    runs,
    0,
  );
  async function timePowerScenario() {
    await runCheck(project, '--only', 'power');
    const { records } = JSON.parse(readFileSync(join(cwd, 'lab-report/check/recording.json'), 'utf8'));
    const { from, to } = records.find(({ scenario }) => scenario === 'power');
    return (to - from) / 1000;
  }
  const faults = await runInterleaved(
    { 'bare script': () => runBare('power'), 'the power scenario': timePowerScenario },
    runs,
    0,
  );
  const goal = { against: 'bare script', atMost: 1.25 };
  return [row('baseline', 'lab up after lab down', starts, goal), row('baseline', 'the power scenario', faults, goal)];
}
