import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { getTestSnapshotName } from '../../../src/experiment/test-runner/resettable-cluster.ts';
import { createReportDirectory, writeReportIndex } from '../../../src/experiment/report/reports.ts';
import { loadLabConfig } from '../../../src/labs/lab-file.ts';
import { parseShardOption, listTestRuns, type TestRunSelection } from '../../../src/experiment/test-runner/runs.ts';
import { runLab } from '../../cli/in-process.ts';
import { createTempDirectory } from '../../cli/process.ts';
import { listProcesses } from '../../processes.ts';
import { createTestResultsView } from '../../../src/cli/reporters/tests.ts';
import type { ClientConfig } from '../../../src/experiment/clients/client-options.ts';
import { runTestsOnClusters, type TestRunnerOptions } from '../../../src/experiment/test-runner/run-tests.ts';
import { createFakeSubject } from '../fake-subject.ts';
import { ClusterStartError } from '../../../src/model/errors.ts';
import type { TestClients } from '../../../src/experiment/test-runner/user-test.ts';

const defaults = { repeat: 1, seed: 1, within: 60_000, getRerunCommand: () => '', onRunning() {}, onResult() {} };

interface ScriptRunOptions extends TestRunnerOptions, TestRunSelection {
  readonly jobs: number;
  readonly hasSpare: boolean;
  readonly getClients: () => TestClients;
}

/** Returns the clients of a Pacemaker service, unless `fences` is false. */
const toTestClients = (config: ClientConfig, fences = true): TestClients => ({
  config,
  history: { fences, expectations: [], periods: [] },
  policy: { exemptions: [], packagedAgentIds: [] },
});

/** Runs scripts as tests on `jobs` fake clusters. $CLUSTER holds the cluster's index. */
async function runScripts(
  scripts: Readonly<Record<string, string>>,
  { jobs = 1, hasSpare, ...options }: Partial<ScriptRunOptions> = {},
) {
  const directory = createTempDirectory();
  const printed: string[] = [];
  const write = vi.spyOn(process.stdout, 'write').mockImplementation((text) => printed.push(String(text)) > 0);
  onTestFinished(() => write.mockRestore());
  const calls: string[] = [];
  const paths = Object.entries(scripts).map(([name, script]) => {
    writeFileSync(join(directory, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    return join(directory, name);
  });
  const cluster = (n: number) => () => {
    calls.push('fresh');
    const { subject } = createFakeSubject(
      { CLUSTER: String(n) },
      (name, { passed, command }) => void calls.push(`${name} ${String(passed)} ${String(command)}`),
    );
    return Promise.resolve(subject);
  };
  const workers = Array.from({ length: jobs - 1 }, (_, n) => cluster(n + 1));
  const getRerunCommand: TestRunnerOptions['getRerunCommand'] = ({ path, seed }) => `lab test ${path} --seed ${seed}`;
  const runnerOptions = { ...defaults, ...createTestResultsView(paths), getRerunCommand, ...options };
  const allPassed = await runTestsOnClusters(
    [cluster(0), ...workers],
    listTestRuns(paths, runnerOptions),
    runnerOptions,
    hasSpare ? () => {} : undefined,
  );
  const code = allPassed ? 0 : 1;
  write.mockRestore();
  const stripPaths = (text: string) => text.replaceAll(`${directory}/`, '').replaceAll(/\S*\/(?=lab-report)/g, '');
  return { code, calls: calls.map(stripPaths), printed: stripPaths(printed.join('')) };
}

test('each test has a fresh cluster, and a failure reports its reason and log location', async () => {
  const { code, calls, printed } = await runScripts({ 'moves.sh': 'true', 'no-loss.sh': 'echo too long >&2; exit 3' });
  expect(printed.replaceAll(/\d s/g, '0 s')).toBe(`passed  moves.sh      0 s
FAILED  no-loss.sh    0 s: exit code 3
        last output:
          too long
        the cluster was kept for debugging (lab status); see lab-report/no-loss/report.html
`);
  expect(calls).toEqual([
    'fresh',
    'moves true lab test moves.sh --seed 1',
    'fresh',
    'no-loss false lab test no-loss.sh --seed 1',
  ]);
  expect(code).toBe(1);
});

test('a failure shows only the end of a long output, and names a fatal signal', async () => {
  const { printed } = await runScripts({ 'a.sh': 'seq 100; kill -KILL $$' });
  expect(printed).toMatch(/: killed by SIGKILL\n +last output:\n +91\n[^]* 100\n/);
});

test('each repetition uses a new seed, and --keep stops after the first failure', async () => {
  const { calls } = await runScripts({ 'odd.sh': 'test $LAB_SEED != 8' }, { repeat: 5, seed: 7, keep: true });
  expect(calls).toEqual([
    'fresh',
    'odd-7 true lab test odd.sh --seed 7',
    'fresh',
    'odd-8 false lab test odd.sh --seed 8',
  ]);
});

test('a test that times out is killed along with its children', async () => {
  const file = join(createTempDirectory(), 'alive');
  const { printed } = await runScripts({ 'slow.sh': `(sleep 2; touch ${file}) & sleep 60` }, { within: 500 });
  expect(printed).toContain('timed out after 0.5 s');
  await new Promise((resolve) => setTimeout(resolve, 2000));
  expect(() => readFileSync(file)).toThrow('ENOENT');
});

test('a test finishes even if a process outside its group holds its output open', async () => {
  const pid = join(createTempDirectory(), 'pid');
  const script = `setsid sh -c 'echo $$ > ${pid}; exec sleep 600' & until [ -s ${pid} ]; do sleep 0.05; done`;
  const { code } = await runScripts({ 'a.sh': script });
  expect(code).toBe(0);
  // lab kills the process. It remains a zombie, without a command line, until init reaps it.
  const orphan = Number(readFileSync(pid, 'utf8'));
  const isAlive = () => listProcesses().some((entry) => entry.pid === orphan && entry.command !== '');
  await expect.poll(isAlive, { timeout: 30_000 }).toBe(false);
});

test('two clusters run two tests in parallel without interleaving the results', async () => {
  const directory = createTempDirectory();
  // Each test finishes only after the other has started.
  const rendezvousScript = (name: string, other: string) =>
    `touch ${directory}/${name}; until [ -e ${directory}/${other} ]; do sleep 0.05; done; echo on $CLUSTER; exit 1`;
  const { code, printed } = await runScripts(
    { 'a.sh': rendezvousScript('a', 'b'), 'b.sh': rendezvousScript('b', 'a') },
    { jobs: 2 },
  );
  const results = printed.replaceAll(/\d s/g, '0 s').match(/FAILED.*\n( {8}.*\n)+/g);
  expect(results?.toSorted()).toEqual([
    'FAILED  a.sh    0 s: exit code 1\n        last output:\n          on 0\n' +
      '        the cluster was kept for debugging (lab status); see lab-report/a/report.html\n',
    'FAILED  b.sh    0 s: exit code 1\n        last output:\n          on 1\n        see lab-report/b/report.html\n',
  ]);
  expect(code).toBe(1);
});

test('with a spare, one test runs at a time, and the last one runs on the cluster that is kept', async () => {
  const directory = createTempDirectory();
  const script = `mkdir ${directory}/running || exit; sleep 0.1; rmdir ${directory}/running; echo on $CLUSTER; exit 1`;
  const { printed } = await runScripts({ 'a.sh': script }, { jobs: 2, repeat: 6, hasSpare: true });
  expect(printed.match(/ on \d/g)).toHaveLength(6);
  expect(printed).toContain(' on 1');
  expect(printed.match(/the cluster was kept.*/g)).toEqual([
    'the cluster was kept for debugging (lab status); see lab-report/a-6/report.html',
  ]);
});

test('an otherwise passing test fails if the clients lose a write', async () => {
  const directory = createTempDirectory();
  const [write, read] = [join(directory, 'write'), join(directory, 'read')];
  writeFileSync(write, `#!/bin/sh\necho $1 >> ${directory}/stored\n`, { mode: 0o755 });
  writeFileSync(read, `#!/bin/sh\ntouch ${directory}/stored; cat ${directory}/stored\n`, { mode: 0o755 });
  const clients = { write, read, maxDowntime: 60_000 };
  const scripts = { 'keeps.sh': 'true', 'loses.sh': `: > ${directory}/stored` };
  const { printed } = await runScripts(scripts, { getClients: () => toTestClients(clients) });
  expect(printed).toMatch(/^passed +keeps.sh.*\nFAILED +loses.sh.*: \d+ acknowledged writes? lost/);
});

test.for([
  {
    fences: true,
    expected: /^FAILED +a.sh.*: writes kept failing: \d+ of \d+ \(\d\d %\) over .*; client error: refused/,
  },
  {
    fences: false,
    expected: /^passed +a.sh.*\n +warning: writes kept failing while clients could choose the faulty node/,
  },
])('a test after which every second write fails, with fencing: $fences', async ({ fences, expected }) => {
  const directory = createTempDirectory();
  const [write, read] = [join(directory, 'write'), join(directory, 'read')];
  const failOddWrites = `[ $(($1 % 2)) = 0 ] || { echo refused; echo >> ${directory}/failed; exit 1; }`;
  writeFileSync(write, `#!/bin/sh\n${failOddWrites}\necho $1 >> ${directory}/stored\n`, { mode: 0o755 });
  writeFileSync(read, `#!/bin/sh\ntouch ${directory}/stored ${directory}/failed; cat ${directory}/stored\n`, {
    mode: 0o755,
  });
  // At the highest request rate, 60 failures take longer than the limit.
  const script = `until [ "$(wc -l < ${directory}/failed)" -ge 60 ]; do sleep 0.1; done`;

  const { printed } = await runScripts(
    { 'a.sh': script },
    { getClients: () => toTestClients({ write, read, maxDowntime: 3000 }, fences) },
  );

  expect(printed).toMatch(expected);
});

test('client warnings do not mask a lost write', async () => {
  const read = join(createTempDirectory(), 'read');
  writeFileSync(read, '#!/bin/sh\n[ ! -e "$0.ran" ] || seq 0 9999 >&2\ntouch "$0.ran"\n', { mode: 0o755 });
  const { printed } = await runScripts(
    { 'a.sh': 'true' },
    { getClients: () => toTestClients({ write: '/bin/true', read, maxDowntime: 60_000 }) },
  );
  expect(printed).toMatch(/^FAILED.*acknowledged writes? lost/);
});

test('if the clients never receive a response, the test fails and the next one runs', async () => {
  const clients = { write: '/bin/false', read: '/bin/false', maxDowntime: 60_000 };
  const { printed } = await runScripts(
    { 'a.sh': 'true', 'b.sh': 'true' },
    { getClients: () => toTestClients(clients) },
  );
  expect(printed.match(/^FAILED.*the first read failed/gm)).toHaveLength(2);
});

test('if a cluster fails to start, running tests finish and no more are started', async () => {
  const path = join(createTempDirectory(), 'a.sh');
  writeFileSync(path, '#!/bin/sh\nsleep 0.5\n', { mode: 0o755 });
  const file = join(createTempDirectory(), 'results.xml');
  const good = () => Promise.resolve(createFakeSubject().subject);
  const bad = () => Promise.reject(new Error('no memory'));
  const running = runTestsOnClusters([good, bad], listTestRuns([path], { repeat: 5, seed: 1 }), {
    ...defaults,
    junit: file,
  });
  await expect(running).rejects.toThrow('no memory');
  expect(readFileSync(file, 'utf8')).toContain('tests="5" failures="0" errors="4"');
});

test('if the cluster does not start, each test is an error in the JUnit file', async () => {
  const file = join(createTempDirectory(), 'results.xml');
  const cluster = () => Promise.reject(new ClusterStartError('the cluster did not start:\nno memory'));

  const running = runTestsOnClusters([cluster], listTestRuns(['a.sh'], defaults), { ...defaults, junit: file });

  await expect(running).rejects.toThrow(ClusterStartError);
  expect(readFileSync(file, 'utf8')).toBe(`<testsuite name="lab test" tests="1" failures="0" errors="1" skipped="0">
  <testcase classname="lab" name="a.sh">
    <error message="the cluster did not start: no memory"/>
  </testcase>
</testsuite>
`);
});

test('creates the JUnit file’s directory and keeps the file accurate during a test', async () => {
  const file = join(createTempDirectory(), 'results/of/today.xml');

  const { code } = await runScripts({ 'a.sh': `grep 'tests="1" failures="0" errors="1"' ${file}` }, { junit: file });

  expect(code).toBe(0);
  expect(readFileSync(file, 'utf8')).toContain('tests="1" failures="0" errors="0"');
});

test('tests that --keep leaves out are skipped in the JUnit file', async () => {
  const file = join(createTempDirectory(), 'results.xml');
  await runScripts({ 'a.sh': 'false', 'b.sh': 'true' }, { junit: file, keep: true });
  expect(readFileSync(file, 'utf8')).toContain('tests="2" failures="1" errors="0" skipped="1"');
});

test.each(['', '{}'])('a report whose data.json is %j is flagged once, and the others remain listed', (text) => {
  const reports = createTempDirectory();
  const good = { name: 'good', passed: true, wrong: [], ms: 1, began: '2026-01-01T00:00:00Z' };
  writeFileSync(join(createReportDirectory('good', reports), 'data.json'), JSON.stringify(good));
  writeFileSync(join(createReportDirectory('broken', reports), 'data.json'), text);

  const messages = [...writeReportIndex(reports), ...writeReportIndex(reports)];

  expect(messages).toEqual([expect.stringContaining(`omitting invalid report ${reports}/broken/data.json`)]);
  expect(readFileSync(join(reports, 'index.html'), 'utf8')).toContain('good passed');
});

test.each([
  [['test', '/bin/true', '--junit', 'file/r.xml'], 'file', '--junit: cannot write to "file/r.xml": ENOTDIR'],
  [['test', '/bin/true'], 'lab-report', 'lab-report: cannot write to the report directory'],
])('lab %j exits early with code 2 if %s is a file', async (args, file, message) => {
  const cwd = createTempDirectory();
  writeFileSync(join(cwd, file), '');
  const run = await runLab([...args, '--host', 'simulated:world'], { cwd });
  expect(run).toMatchObject({ code: 2, stdout: '', stderr: expect.stringContaining(message) });
});

test('shards have distinct names and together run each test once', () => {
  const paths = ['test/a.sh', 'test/a.py', 'more/a.sh', 'test/b.sh'];
  const options = { repeat: 3, seed: 1 };
  const shards = ['1/5', '2/5', '3/5', '4/5', '5/5'].map((text) =>
    listTestRuns(paths, { ...options, shard: parseShardOption(text) }),
  );
  expect(shards.map(({ length }) => length)).toEqual([3, 3, 2, 2, 2]);
  const runs = shards.flat();
  expect(new Set(runs)).toEqual(new Set(listTestRuns(paths, options)));
  for (const key of ['name', 'logs'] as const) expect(new Set(runs.map((run) => run[key])).size).toBe(12);
});

test.each(['0/5', '6/5', '2', '2/', 'a/b', '-1/5', '1/0'])('--shard %s is rejected', (text) => {
  expect(() => parseShardOption(text)).toThrow(`--shard: invalid shard "${text}"; specify INDEX/TOTAL`);
});

test('the JUnit file mentions a resource that crashed during a failed test', async () => {
  const junit = join(createTempDirectory(), 'results.xml');
  const { subject, events } = createFakeSubject();
  const failure = { operation: 'monitor', result: 'not running' };
  events.push({ at: 1, guest: 'molly', resource: 'web', state: 'failed', failure });

  await runTestsOnClusters([() => Promise.resolve(subject)], listTestRuns(['/bin/false'], defaults), {
    ...defaults,
    junit,
  });

  expect(readFileSync(junit, 'utf8')).toContain('<system-out>web on molly: monitor failed: not running');
});

test('--junit writes XML that CI services can read', async () => {
  const file = join(createTempDirectory(), 'results.xml');
  await runScripts({ 'a.sh': 'true', 'b.sh': "printf 'a < b\\t\\033[1m'; exit 1" }, { junit: file });
  const text = readFileSync(file, 'utf8').replaceAll(/time="[^"]*"|name="[^"]*\//g, '…');
  expect(text).toMatchInlineSnapshot(`
    "<testsuite name="lab test" tests="2" failures="1" errors="0" skipped="0">
      <testcase classname="lab" …a.sh" …/>
      <testcase classname="lab" …b.sh" …>
        <failure message="exit code 1">last output:&#10;  a &lt; b&#9;\\u001b[1m</failure>
      </testcase>
    </testsuite>
    "
  `);
});

test.each([
  ['no tests', [], /test: no tests found/],
  ['a missing file', ['a.sh'], /a\.sh: no such file/],
  ['a directory', ['.'], /\.: is a directory/],
  ['a report outside lab-report', ['--record', '../x'], /--record: invalid report name "\.\.\/x"/],
  ['only one client', ['/bin/true', '--write', '/bin/true'], /--write: a write client requires a read client/],
  ['a non-executable file', ['lab.yaml'], /lab\.yaml: is not executable\n {2}chmod \+x/],
])('lab test with %s exits with code 2', async (_, args, message) => {
  const cwd = createTempDirectory();
  writeFileSync(join(cwd, 'lab.yaml'), 'guests: {molly: {}}\n');
  expect(await runLab(['test', ...args], { cwd })).toMatchObject({ code: 2, stderr: expect.stringMatching(message) });
});

test('the test snapshot’s name changes with lab.yaml or any file it references', () => {
  const directory = createTempDirectory();
  const getSnapshotName = (memory: string, content: string) => {
    const file = join(directory, 'lab.yaml');
    writeFileSync(file, `guests: {molly: {memory: ${memory}}}\nsetup: {files: [{from: agent, to: /root/agent}]}\n`);
    writeFileSync(join(directory, 'agent'), content);
    return getTestSnapshotName(loadLabConfig({ file }));
  };

  const names = [getSnapshotName('1G', 'old'), getSnapshotName('1G', 'new'), getSnapshotName('2G', 'old')];

  expect(new Set(names).size).toBe(3);
  expect(getSnapshotName('1G', 'old')).toBe(names[0]);
  chmodSync(join(directory, 'agent'), 0o755);
  expect(names).not.toContain(getSnapshotName('1G', 'old'));
});
