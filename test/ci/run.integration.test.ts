import { cpSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { createTempDirectory } from '../cli/process.ts';
import suites from '../suites.json';

/** Starts .ci/run with fake-command.sh in place of the commands that it runs. */
function startCi(args: readonly string[], { match = '', outcome = '' } = {}) {
  const directory = createTempDirectory();
  const log = join(directory, 'calls');
  writeFileSync(log, '');
  for (const name of ['npm', 'npx', 'apt-get']) symlinkSync(resolve('test/ci/fake-command.sh'), join(directory, name));
  const env = { PATH: `${directory}:${process.env.PATH}`, CALLS: log, MATCH: match, OUTCOME: outcome };
  return { run: execa('.ci/run', args, { env, reject: false }), readCalls: () => readFileSync(log, 'utf8') };
}

test('the landing gate runs npm test before installing packages, and names the suites that it omits', async () => {
  const { run, readCalls } = startCi([]);

  const { exitCode, stdout } = await run;

  const releaseSuites = suites.filter(({ gate }) => gate === 'release').map(({ name }) => name);
  expect(exitCode).toBe(0);
  expect(readCalls()).toMatch(/^npm ci\nnpm test .*\napt-get [^]*npm run check\n[^]*--project quick-start /);
  expect(stdout).toContain(`Suites not run: ${releaseSuites.join(' ')}\n`);
  expect(stdout).toMatch(/\n[1-9]\d* passed, 0 failed$/);
});

test('--all runs every suite that --list shows', async () => {
  const list = await startCi(['--list']).run;
  const all = await startCi(['--all']).run;

  for (const { name } of suites) {
    expect(list.stdout).toContain(`\n  ${name} `);
    expect(all.stdout).toContain(`== ${name}: passed`);
  }
  expect(all.stdout).not.toContain('not run');
});

test.for([
  { match: '--project smoke', outcome: 'failed-test', lastLine: '4 passed, 1 failed' },
  { match: '--project smoke', outcome: 'crash', lastLine: '3 passed, 1 failed' },
  { match: '--project smoke', outcome: 'no-tests', lastLine: '3 passed, 1 failed' },
  { match: 'npm run check', outcome: 'crash', lastLine: '4 passed, 1 failed' },
  { match: 'npm ci', outcome: 'crash', lastLine: '0 passed, 1 failed' },
  { match: 'apt-get install', outcome: 'crash', lastLine: '0 passed, 1 failed' },
])('$outcome in $match fails the run', async ({ lastLine, ...failure }) => {
  const { exitCode, stdout } = await startCi(['lint', 'smoke', 'kvm'], failure).run;

  expect(exitCode).toBe(1);
  expect(stdout.split('\n').at(-1)).toBe(lastLine);
});

test.for([
  { arg: 'smok', message: 'unknown suite "smok"' },
  { arg: '--al', message: 'unknown option --al' },
  { arg: '--changed', message: 'cannot be combined' },
  { arg: '--all', message: 'cannot be combined' },
])('a suite followed by $arg is a usage error, and runs nothing', async ({ arg, message }) => {
  const { run, readCalls } = startCi(['smoke', arg]);

  expect(await run).toMatchObject({ exitCode: 2, stderr: expect.stringContaining(message) });
  expect(readCalls()).toBe('');
});

test('--changed sees the commits of a branch and its new files, but not later commits of its base', async () => {
  const cwd = createTempDirectory();
  for (const path of ['.ci', 'tools/ci', 'test/suites.json']) cpSync(path, join(cwd, path), { recursive: true });
  const git = (...args: string[]) => execa('git', ['-c', 'user.name=a', '-c', 'user.email=a@b', ...args], { cwd });
  const create = (path: string) => {
    mkdirSync(dirname(join(cwd, path)), { recursive: true });
    writeFileSync(join(cwd, path), '');
  };
  const commit = async (path: string) => {
    create(path);
    await git('add', '.');
    await git('commit', '-m', path);
  };
  const list = (...args: string[]) => execa('.ci/run', ['--changed', ...args, '--list'], { cwd, reject: false });
  await git('init', '--initial-branch=main');
  await commit('LICENSE');
  expect((await list()).stdout).toContain('nothing to run');

  await git('branch', 'topic');
  await commit('src/index.ts');
  await git('checkout', 'topic');
  await commit('docs/a.md');
  create('test/real/containers/dns.test.ts');

  expect((await list()).stdout.match(/(?<=^ {2})\S+/gm)).toEqual(['fast', 'lint', 'sandbox', 'guides']);
  expect((await list('HEAD')).stdout.match(/(?<=^ {2})\S+/gm)).toEqual(['fast', 'lint', 'sandbox']);
  expect(await list('typo')).toMatchObject({ exitCode: 2, stderr: expect.stringContaining('"typo"') as string });
});

test('Ctrl-C stops the running suite and starts no other', async () => {
  const { run, readCalls } = startCi(['smoke', 'kvm'], { match: '--project smoke', outcome: 'hang' });
  let output = '';
  run.stdout.on('data', (chunk) => (output += String(chunk)));
  await expect.poll(() => output, { timeout: 60_000 }).toContain('hanging');

  run.kill('SIGINT');

  expect((await run).exitCode).toBe(130);
  expect(existsSync(`/proc/${/hanging as (\d+)/.exec(output)?.[1]}`)).toBe(false);
  expect(readCalls()).not.toContain('--project kvm');
});
