import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { runLab } from './in-process.ts';
import { copyRunningLab, createRunningLabCopy, parseJsonLines, createTempDirectory } from './process.ts';
import type { FenceTestSummary } from '../../src/experiment/fence-tests/run-fence-test.ts';

const hostArgs = ['--host', 'simulated:world'];

describe('a fenced guest rejoins the cluster', () => {
  let cwd = '';
  beforeAll(async () => {
    cwd = mkdtempSync(join(tmpdir(), 'lab-cli-'));
    await copyRunningLab(cwd);
    return () => rmSync(cwd, { recursive: true, force: true });
  });

  async function expectFrederickFenced(options: string): Promise<void> {
    const run = await runLab(['fence-test', ...options.split(' '), '--yes', ...hostArgs], { cwd });
    expect(run.code, run.stderr + run.stdout).toBe(0);
    expect(run.stdout).toContain('frederick was fenced; molly kept quorum and could still write to shared storage');
    expect(run.stdout).toMatch(/frederick rebooted and rejoined the cluster \d+ s after the test started/);
    // The repair shows only what it changed, under one heading.
    expect(run.stdout).not.toMatch(/^ {2}ok /m);
    expect(run.stdout.match(/(?<=\n\n)[^\n]+(?=\n {2}(changed|passed))/g)).toEqual(['Live fence test', 'Recovery']);
    const [, path = ''] = /^Report: (lab-report\/.*\/report\.html)$/m.exec(run.stdout) ?? [];
    expect(readFileSync(join(cwd, path), 'utf8')).toMatch(
      /<title>\S+ passed in .*molly confirmed that frederick was fenced/s,
    );
    const rerun = await runLab(['up', '--json', ...hostArgs], { cwd });
    expect(parseJsonLines(rerun.stdout).at(-1)).toMatchObject({ changed: 0, later: 0, failed: 0 });
  }

  test('--real frederick --off --direct', () => expectFrederickFenced('--real frederick --off --direct'));

  // With --partition, the first guest must survive because fencing it is delayed.
  test.each(['--crash frederick', '--partition'])('%s', expectFrederickFenced);

  test('with --json, the last line contains the verdict and timings', async () => {
    const run = await runLab(['fence-test', '--real', 'frederick', '--yes', '--json', ...hostArgs], { cwd });
    const report = JSON.parse(run.stdout.trim().split('\n').at(-1) ?? '') as FenceTestSummary;
    expect(report).toMatchObject({ event: 'report', lab: 'lolcats', passed: true, fenced: 'frederick' });
    const times = ['detectedMs', 'fencedMs', 'wroteOnMs', 'rejoinedMs'].map((key) => Number(report.measured[key]));
    expect(times).toEqual(times.filter(Number.isFinite).toSorted((a, b) => a - b));
    expect(JSON.parse(readFileSync(report.path, 'utf8'))).toMatchObject({ passed: true });
  });

  test('a failed test reports the cause that doctor finds', async () => {
    writeFileSync(join(cwd, 'world/frederick/etc/cluster/fence_xvm.key'), 'of another lab');
    const run = await runLab(['fence-test', ...hostArgs], { cwd });
    expect(run.code).toBe(1);
    expect(run.stderr).toMatch(/layer "keys": .*frederick.* \(keys-differ\); the fence test reported: /);
  });
});

test('a fence test fails if the guest does not recover, and the report explains why', async () => {
  const cwd = await createRunningLabCopy();
  // The repair's first change fails.
  const run = await runLab(['fence-test', '--real', 'frederick', '--off', '--yes', ...hostArgs], {
    cwd,
    LAB_INTERRUPT: 'fail:1',
  });
  expect(run.code).toBe(1);
  expect(run.stdout).toMatch(/off-frederick: FAILED .*\n.*; not all guests rejoined the cluster: /);
  expect(readFileSync(join(cwd, 'lab-report/off-frederick/report.html'), 'utf8')).toContain(
    '<title>off-frederick failed',
  );
});

test('asks for approval and rejects unsupported requests', async () => {
  const cwd = createTempDirectory();
  const unapproved = await runLab(['fence-test', '--real', 'frederick', ...hostArgs], { cwd });
  expect(unapproved).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('to approve non-interactively, use: --yes'),
  });
  const unknown = await runLab(['fence-test', '--real', 'fred', ...hostArgs], { cwd });
  expect(unknown).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('found "fred", expected a node in lolcats'),
  });
});

test.each(['--real molly --partition', '--off', '--direct --partition', '--real molly --by pause'])(
  'rejects %s before it connects to a host',
  async (options) => {
    const message =
      'lab: lab fence-test: invalid combination of options; ' +
      'specify exactly one of --real, --crash, --partition or --cut-link\n' +
      '  --off and --direct require --real GUEST; --by requires --crash GUEST\n';
    const cwd = createTempDirectory();
    for (const extraArgs of [['--yes'], ['--dry-run']]) {
      const run = await runLab(['fence-test', ...options.split(' '), ...extraArgs], { cwd });
      expect(run).toMatchObject({ code: 2, stdout: '', stderr: message });
    }
    expect(readdirSync(cwd)).toEqual([]);
  },
);

test('an unhealthy cluster is not tested', async () => {
  const cwd = createTempDirectory();
  await runLab(['up', '--only', '0', ...hostArgs], { cwd });
  const run = await runLab(['fence-test', '--real', 'frederick', '--yes', ...hostArgs], { cwd });
  expect(run).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('cannot run the fence test until lolcats matches lab.yaml'),
  });
  expect(run.stdout).not.toContain('Report:');
});

test('under auto_tie_breaker, hints name the node that can be fenced, and select the same lab', async () => {
  const cwd = createTempDirectory();
  writeFileSync(join(cwd, 'other.yaml'), 'name: other\nguests: [a, b]\ncluster: { auto_tie_breaker: true }\n');
  const selection = ['--file', 'other.yaml', ...hostArgs];

  const up = await runLab(['up', '--yes', ...selection], { cwd });
  const refused = await runLab(['fence-test', '--real', 'a', '--yes', ...selection], { cwd });

  const hint = `lab fence-test --real b ${selection.join(' ')}\n`;
  expect(up.stdout).toContain(hint);
  expect(refused).toMatchObject({ code: 2, stderr: expect.stringContaining(hint) });
});
