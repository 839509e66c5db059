import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { engines } from '../../package.json';
import { getLocalMachine } from '../../src/places/sandbox/machines.ts';
import { ensureMinimalDebian } from '../real/machine.ts';
import { defaultRelease } from '../real/release.ts';
import { startLocalRegistry } from '../npm-registry.ts';
import { findNpmDirectory } from './replay-journey.ts';

interface Job {
  readonly container: { readonly image: string; readonly options: string; readonly volumes: readonly string[] };
  readonly env: Readonly<Record<string, string>>;
  readonly steps: readonly { readonly run?: string }[];
}

test('examples/github-actions.yml runs its tests in a container that has only Debian 12 and Node', async () => {
  const job = (parse(readFileSync('examples/github-actions.yml', 'utf8')) as { jobs: { cluster: Job } }).jobs.cluster;
  // privileged-container.sh creates an equivalent container. lab needs none of the real image's extra packages.
  expect(job.container).toEqual({
    image: `node:${engines.node.replace('>=', '')}-bookworm`,
    options: '--privileged',
    volumes: ['lab:/lab'],
  });
  const directory = mkdtempSync(join(tmpdir(), 'labtest-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const project = join(directory, 'project');
  mkdirSync(project);
  cpSync('examples/promotable', project, { recursive: true });
  await execa('npm', ['pack', '--ignore-scripts', '--pack-destination', project]);
  const commands = job.steps.flatMap(({ run }) => run ?? []).join('\n');
  // The container shares this machine's network but has its own cache.
  const { npm_config_cache: _, ...registry } = await startLocalRegistry();
  const env = { ...job.env, ...registry, LAB_TEST_RELEASE: defaultRelease };
  const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`);
  const hostPaths = [
    join(await ensureMinimalDebian('bookworm'), 'root'),
    process.execPath,
    await findNpmDirectory(),
    getLocalMachine().cache,
  ];

  const { exitCode, all } = await execa(
    'unshare',
    [
      '--mount',
      '--pid',
      '--fork',
      'sh',
      'test/journeys/privileged-container.sh',
      directory,
      ...hostPaths,
      ...variables,
      'CI=true',
      'sh',
      '-ec',
      `trap 'lab destroy --yes' EXIT\n${commands}`,
    ],
    { all: true, reject: false, stdin: 'ignore' },
  );

  expect(exitCode, all.slice(-4000)).toBe(0);
  expect(readFileSync(join(project, 'results.xml'), 'utf8')).toMatch(/tests="1" failures="0" errors="0"/);
});
