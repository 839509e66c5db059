import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { CheckedLab } from './checked-lab.ts';
import { address, buildPacemakerLab, web } from './configurations.ts';

/* This file has a suite of its own, because it needs an idle machine and then starves it. */

const lab = new CheckedLab('starved', '');
const tooStrict = ['--only', 'power', '--max-downtime', '2s'];

beforeAll(async () => {
  lab.write(buildPacemakerLab({ resources: `<group id="site">${address()}${web()}</group>` }));
  await lab.mustRun('up');
});
afterAll(() => lab.mustRun('destroy', '--yes'));

test('an outage above the limit fails on an idle machine', async () => {
  const { all, results } = await lab.check(...tooStrict);

  expect(results, all).toMatchObject([{ verdict: 'failed' }]);
  expect(all).not.toContain('isStarved');
});

function loadMachine(loopsPerCpu: number) {
  for (let loops = 0; loops < loopsPerCpu * availableParallelism(); loops++) {
    const loop = execa('sh', ['-c', 'while :; do :; done'], { reject: false });
    onTestFinished(() => void loop.kill());
  }
}

test('a scenario that had to wait for CPUs next to a worker is repeated alone, and reported once', async () => {
  loadMachine(1);

  const { all, results } = await lab.check('--only', 'standby,move', '--jobs', '2');

  expect(results, all).toMatchObject([
    { scenario: 'standby', verdict: 'passed' },
    { scenario: 'move', verdict: 'passed' },
  ]);
  expect(readFileSync(join(lab.directory, 'lab-report/check/data.json'), 'utf8')).toMatch(/repeating \w+ alone/);
});

test('an outage above the limit is unknown on a starved machine, and the JSON and the report say why', async () => {
  loadMachine(3);

  const { exitCode, all, findings } = await lab.check(...tooStrict);

  expect(findings, all).toEqual([expect.stringMatching(/^unknown power: .*starved machine/)]);
  expect(all).toContain('"isStarved":true');
  expect(readFileSync(join(lab.directory, 'lab-report/check/report.html'), 'utf8')).toContain('starved machine');
  expect(exitCode).toBe(1);
});
