import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { directory as parent, environment } from './lab.ts';

const directory = join(parent, 'test-run');

const tests = {
  'fresh.sh': `test "$LAB_GUESTS" = 'molly frederick'
    getent hosts frederick
    ssh molly 'findmnt /shared && ! ls /shared/used && touch /shared/used'
    lab ssh frederick -- ls /shared/used`,
  'loss.sh': 'ssh frederick logger hello from frederick; echo lost; exit 1',
};

const run = (program: string, ...args: readonly string[]) =>
  execa(program, args, { cwd: directory, env: environment, reject: false, stdin: 'ignore' });
const lab = (...args: readonly string[]) => run(resolve('lab'), ...args);

describe.sequential('lab test', () => {
  beforeAll(() => {
    mkdirSync(join(directory, 'test'), { recursive: true });
    writeFileSync(
      join(directory, 'lab.yaml'),
      'name: testrun\nhypervisor: container\nguests: {molly: {}, frederick: {}}\n',
    );
    for (const [name, script] of Object.entries(tests))
      writeFileSync(join(directory, 'test', name), `#!/bin/sh -e\n${script}\n`, { mode: 0o755 });
  });
  afterAll(async () => void (await lab('sandbox', 'destroy')));

  it('gives each test a fresh cluster, and reports why one failed', async () => {
    const { exitCode, stdout, stderr } = await lab('test', 'test/fresh.sh', 'test/fresh.sh', 'test/loss.sh');
    expect(stdout, stderr.slice(-4000)).toMatch(
      /^(ok {6}test\/fresh\.sh {4}\d.* s\n){2}FAILED {2}test\/loss\.sh {5}\d.* s: lost\n {8}the cluster is kept: lab ssh molly; see lab-report\/loss\/report.html$/,
    );
    expect(exitCode).toBe(1);
    const timeline = readFileSync(join(directory, 'lab-report/loss/timeline.log'), 'utf8');
    // Both happen in the same second, and the clocks of the guests are not exact enough to order them.
    expect(timeline).toMatch(/ frederick {2}root(\[\d+\])?: hello from frederick\n/);
    expect(timeline).toMatch(/ test {7}lost\n/);
  });

  it('useLab returns a fresh cluster', async () => {
    const library = pathToFileURL(resolve('dist/index.js'));
    const script = `import { useLab } from '${library}';
      const { guests, ssh } = await useLab();
      console.log(Object.keys(guests).join(), await ssh('molly', 'ls /shared; hostname'));`;
    const { stdout, stderr } = await run(process.execPath, '--input-type=module', '--eval', script);
    expect(stdout, stderr).toBe('molly,frederick molly');
    // lab writes the report after the test has ended.
    const report = join(directory, 'lab-report/useLab/report.html');
    await expect.poll(() => existsSync(report), { timeout: 60_000 }).toBe(true);
    expect(readFileSync(report, 'utf8')).toMatch(/<title>useLab ended after .*ssh molly ls \/shared; hostname/s);
  });
});
