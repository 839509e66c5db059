import * as fs from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { buildCliProgram } from '../../src/cli/main.ts';
import { createTrackedDirectory, writeTrackedFile } from '../../src/experiment/report/manifest.ts';
import { createReportDirectory, writeReportIndex } from '../../src/experiment/report/reports.ts';
import { getSandboxPaths } from '../../src/places/sandbox/host/paths.ts';
import { getLocalMachine } from '../../src/places/sandbox/machines.ts';
import { runLab } from '../cli/in-process.ts';
import { createTestEnvironment, createTempDirectory, snapshotTree } from '../cli/process.ts';
import { findMatchingSources } from './sources.ts';
import { approvalRefusal } from './approval-refusal.ts';
import { createJunitWriter } from '../../src/experiment/report/junit-file.ts';

/*
 * lab removes, moves or overwrites only what it created, and never through a symlink. Any other destructive change
 * requires approval.
 */

test("only the listed source files modify the user's machine directly", () => {
  const fsWriteImport =
    /\b(writeFile|appendFile|rm|rmdir|rename|unlink|copyFile|cp|truncate)(Sync)?\b[^;]*from 'node:fs/;

  expect(findMatchingSources(fsWriteImport)).toEqual(
    [
      // These write to the project. The tests below cover them.
      ...[
        'experiment/report/manifest',
        'experiment/report/reports',
        'experiment/report/junit-file',
        'cli/commands/init',
        'cli/settings-prompt',
      ],
      'experiment/random-faults/random-faults',
      // These write only to lab's state directory.
      ...['places/sandbox/prune', 'api/preflight/outside-files', 'engine/journal', 'hosts/ssh', 'labs/registry'],
      ...[
        'experiment/run/recording',
        'experiment/programs/call-log',
        'experiment/programs/test-environment',
        'labs/last-suite',
      ],
    ]
      .map((name) => `src/${name}.ts`)
      .sort(),
  );
});

/** Writes a failed run's report, as the recorder does. */
function runTest(reports: string, day: number): readonly string[] {
  const directory = createReportDirectory('moves', reports);
  const startedAt = `2026-12-${day + 10}T11:00:00.000Z`;
  createTrackedDirectory(join(directory, 'faults'));
  for (const name of ['report.html', 'faults/01-power.json']) writeTrackedFile(join(directory, name), name);
  writeTrackedFile(
    join(directory, 'data.json'),
    JSON.stringify({ name: 'moves', passed: false, wrong: [], ms: 1, began: startedAt }),
  );
  return writeReportIndex(reports);
}

const userContent = 'my only copy';

/** What a user may put at a path. Each function returns a file whose content must survive. */
const userFileFactories: Readonly<Record<string, (path: string, outside: string) => string>> = {
  'a file': (path) => (fs.writeFileSync(path, userContent), path),
  'a symlink to a file'(path, outside) {
    fs.writeFileSync(join(outside, 'file'), userContent);
    fs.symlinkSync(join(outside, 'file'), path);
    return join(outside, 'file');
  },
  'a symlink to a directory'(path, outside) {
    for (const name of ['index.html', 'report.html', '01-power.json'])
      fs.writeFileSync(join(outside, name), userContent);
    fs.writeFileSync(join(outside, '.made-by-lab'), 'index.html\nreport.html\n01-power.json\n');
    fs.symlinkSync(outside, path);
    return join(outside, 'report.html');
  },
  'a directory'(path) {
    fs.mkdirSync(path);
    fs.writeFileSync(join(path, 'report.html'), userContent);
    return join(path, 'report.html');
  },
};

const reportPaths = ['', 'index.html', 'moves', 'moves.2026-12-11T11-00-00', 'moves/notes', 'moves/faults/notes'];

describe.for(Object.entries(userFileFactories))('%s owned by the user', ([, createUserFile]) => {
  test.for(reportPaths)('at lab-report/%s survives many test runs', (reportPath) => {
    const [project, outside] = [createTempDirectory(), createTempDirectory()];
    const reports = join(project, 'lab-report');
    runTest(reports, 1);
    fs.rmSync(join(reports, reportPath), { recursive: true, force: true });
    createUserFile(join(reports, reportPath), outside);
    const count = () => Object.values(snapshotTree(project)).filter((digest) => digests.includes(digest)).length;
    const digests = Object.entries(snapshotTree(project)).flatMap(([path, digest]) =>
      isUserFile(join(project, path)) ? digest : [],
    );
    const [before, outsideBefore] = [count(), snapshotTree(outside)];

    for (let day = 2; day < 10; day++) ignoreRejection(() => runTest(reports, day));

    expect(before).toBeGreaterThan(0);
    expect([count(), snapshotTree(outside)]).toEqual([before, outsideBefore]);
  });

  test('is not overwritten by --junit or lab init', async () => {
    const [cwd, outside] = [createTempDirectory(), createTempDirectory()];
    const file = createUserFile(join(cwd, 'lab.yaml'), outside);

    expect(() => createJunitWriter(join(cwd, 'lab.yaml'), () => '')).toThrow('--junit: cannot write to');
    expect((await runLab(['init', '--yes'], { cwd })).code).toBe(2);

    expect(fs.readFileSync(file, 'utf8')).toBe(userContent);
  });

  test('in the cache survives lab prune', async () => {
    const [cwd, outside] = [createTempDirectory(), createTempDirectory()];
    const { cache } = getLocalMachine(createTestEnvironment(cwd));
    fs.mkdirSync(cache, { recursive: true });
    const file = createUserFile(join(cache, `guests-${'a'.repeat(16)}.my-copy`), outside);

    expect(await runLab(['prune', '--yes'], { cwd })).toMatchObject({
      code: 0,
      stdout: expect.not.stringContaining('my-copy'),
    });

    expect(fs.readFileSync(file, 'utf8')).toBe(userContent);
  });
});

function isUserFile(path: string): boolean {
  const stat = fs.lstatSync(path);
  return stat.isSymbolicLink() || (stat.isFile() && fs.readFileSync(path, 'utf8') === userContent);
}

/** Runs `action`, tolerating a rejection with exit code 2. */
function ignoreRejection(action: () => unknown): void {
  try {
    action();
  } catch (error) {
    expect(error).toMatchObject({ exitCode: 2 });
  }
}

test('a copied report stays intact while lab removes its own old reports', () => {
  const reports = join(createTempDirectory(), 'lab-report');
  runTest(reports, 1);
  fs.cpSync(join(reports, 'moves'), join(reports, 'keep-for-bug-17'), { recursive: true });
  const before = snapshotTree(join(reports, 'keep-for-bug-17'));

  for (let day = 2; day < 10; day++) runTest(reports, day);

  expect(snapshotTree(join(reports, 'keep-for-bug-17'))).toEqual(before);
  expect(fs.readdirSync(reports).filter((name) => name.startsWith('moves.'))).toHaveLength(5);
  expect(() => createReportDirectory('keep-for-bug-17', reports)).toThrow('is not a report created by lab');
});

test('every destructive command accepts --yes', async () => {
  const { commands } = await buildCliProgram(() => true);
  const commandsWithYes = commands
    .flatMap((command) => [command, ...command.commands])
    .filter(({ options }) => options.some(({ long }) => long === '--yes'))
    .map((command) => `${command.parent?.name() ?? ''} ${command.name()}`.replace('lab ', ''));

  // `lab snapshot delete NAME` and `lab up --without GUEST` explicitly name what they destroy.
  expect(commandsWithYes).toEqual(
    expect.arrayContaining([
      'up',
      'destroy',
      'sandbox destroy',
      'snapshot restore',
      'prune',
      'test',
      'check',
      'fence-test',
    ]),
  );
});

test.for(['destroy', 'sandbox destroy', 'prune'])(
  'lab %s prompts before removing a sandbox or an image',
  async (commandLine) => {
    const cwd = createTempDirectory();
    const machine = getLocalMachine(createTestEnvironment(cwd));
    const directories = [getSandboxPaths('lolcats', machine).changes, join(machine.cache, `box-${'a'.repeat(16)}`)];
    for (const path of directories) fs.mkdirSync(path, { recursive: true });

    expect(
      await runLab(commandLine.split(' '), { cwd, LAB_HOST: commandLine === 'prune' ? undefined : 'sandbox' }),
    ).toMatchObject(approvalRefusal);

    expect(directories.filter((path) => !fs.existsSync(path))).toEqual([]);
  },
);
