import { existsSync, mkdirSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { withLabContext } from '../../src/labs/open.ts';
import { assertDirectoryTrusted, confirmDirectory } from '../../src/places/sandbox/directory.ts';
import type { Question, Session } from '../../src/labs/session.ts';
import { confirmTestsAndPickWorkers } from '../../src/experiment/test-runner/run-tests.ts';
import { localChannel } from '../../src/hosts/channel.ts';
import { HostConnectionPool } from '../../src/hosts/connection-pool.ts';
import { findLab } from '../../src/labs/find-lab.ts';
import { loadLabConfig } from '../../src/labs/lab-file.ts';
import { machineRegistryEntryPath, writeRegistryEntry } from '../../src/labs/registry.ts';
import { DeclinedError } from '../../src/model/errors.ts';
import { applyDirectoryOverride, getLocalMachine } from '../../src/places/sandbox/machines.ts';
import { commandArguments, createHome, unusedImage } from './home-fixture.ts';
import { snapshotTree } from './process.ts';
import { places } from '../../src/places/index.ts';
import { listSandboxHosts } from '../../src/places/sandbox/host/paths.ts';

/* lab writes to `directory` only after approval, and uses no state or cache there that it did not create. */

const box = 'state/lab/demo/box';

/** Creates a home directory with private files, and a project whose `directory` is the project itself. */
function createProject() {
  // `directory` cannot be in /dev/shm, where the fast tests keep their temporary files.
  vi.stubEnv('TMPDIR', '/tmp');
  const fixture = createHome();
  vi.unstubAllEnvs();
  const home = realpathSync(fixture.home);
  const [directory, outside] = [join(home, 'demo'), join(home, 'private')];
  const file = join(directory, 'lab.yaml');
  const source = `name: demo\nhypervisor: container\nguests: {one: {}}\ndirectory: ${directory}\n`;
  for (const path of [directory, outside]) mkdirSync(path);
  writeFileSync(file, source);
  writeFileSync(join(directory, 'test.sh'), '#!/bin/sh\n', { mode: 0o755 });
  const session = { file, env: fixture.env, places };

  /** Creates a file in `directory`, or a symlink if there is a target. */
  function plant(path: string, target?: string): void {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    if (target === undefined) writeFileSync(join(directory, path), '');
    else symlinkSync(target, join(directory, path));
  }

  /** Opens the lab and takes its lock, which is the first write of every command that changes a lab. */
  const lock = (overrides: Partial<Session> = {}, yes = false) =>
    withLabContext({ ...session, ...overrides }, async ({ lab }) => listSandboxHosts(lab)[0].state, {
      locked: true,
      yes,
    });
  const run = (command: string) => fixture.run('demo', command);
  return { ...fixture, home, directory, outside, source, session, plant, lock, run };
}

const refusalOf = (path: string) => ({
  code: 2,
  stderr: expect.stringContaining(`lab has no record of creating ${path}`) as unknown,
});

const labPaths = [
  ...['layers/9', 'host', 'images', 'ssh', 'changes', 'systems', 'pid', 'power.pid', 'console.log', 'host2'].map(
    (name) => `${box}/${name}`,
  ),
  ...['', '.lock', '.lock.work', '.made-by'].map((suffix) => `${box}${suffix}`),
  'state/lab/demo/jobs',
  'state/lab/demo',
];
const sharedPaths = ['state', 'state/lab', 'state/lab/other/box', 'cache', 'cache/lab'];

describe('state that lab did not create', () => {
  test.for([...labPaths, ...sharedPaths])('is refused even with --yes: a symlink at %s', async (path) => {
    const { home, directory, outside, plant, run } = createProject();
    plant(path, outside);
    const before = snapshotTree(home);

    const result = await run('up --yes');

    expect(result).toMatchObject(refusalOf(directory));
    expect(snapshotTree(home)).toEqual(before);
  });

  test('is refused if it is a cached root filesystem', async () => {
    const { directory, plant, run } = createProject();
    const { cache } = applyDirectoryOverride(getLocalMachine(), '.');
    plant(`${cache}/${unusedImage}/root/sbin/init`);

    expect(await run('up --yes')).toMatchObject(refusalOf(join(directory, cache, unusedImage)));
  });

  test.for([
    ...Object.entries({ ...commandArguments, test: 'test.sh --yes' })
      // `lab disconnect` only closes SSH connections.
      .filter(([command]) => command !== 'disconnect')
      .map((words) => words.join(' ').trim()),
    'up --dry-run',
    'up --adopt all --yes',
    'destroy --name demo --file lab.yaml --yes',
  ])('is refused and left untouched by lab %s', async (command) => {
    const { directory, outside, plant, run } = createProject();
    plant(`${box}/layers/9`, outside);
    const before = snapshotTree(join(directory, 'state'));

    const result = await run(command);

    expect(result).toMatchObject(refusalOf(join(directory, box)));
    expect(snapshotTree(join(directory, 'state'))).toEqual(before);
  });

  test('is ignored by lab list and lab prune, even after a refused lab up', async () => {
    const { directory, plant, run, listed } = createProject();
    plant(`${box}/layers/0`);
    plant(`cache/lab/${unusedImage}/digest`);
    const before = snapshotTree(directory);
    expect(await run('up --yes')).toMatchObject(refusalOf(directory));

    expect(await run('prune --yes')).toMatchObject({ code: 0 });

    expect(await listed()).toEqual([]);
    expect(snapshotTree(directory)).toEqual(before);
  });

  test.for(labPaths)('is refused after lab destroy in an approved directory: a symlink at %s', async (path) => {
    const { directory, outside, plant, lock, run } = createProject();
    await lock({}, true);
    await run('destroy --yes');
    plant(path, outside);

    expect(await run('status')).toMatchObject(refusalOf(join(directory, 'state/lab/demo')));
  });

  test('is used once the user adopts it, as the hints suggest', async () => {
    const { plant, lock, run } = createProject();
    plant(`${box}/layers/0`);
    expect((await run('status')).stderr).toMatch(/run: \S*lab up --adopt demo\n/);
    expect((await run('up --adopt demo')).stderr).toMatch(/use: \S*lab up --adopt demo --yes\n/);

    await lock({ adopt: ['demo'] }, true);

    expect((await run('status')).stdout).toMatch(/^demo on sandbox/);
  });

  test('is refused on a server, even if the same path is approved on this machine', async () => {
    const { directory, outside, session, plant, lock } = createProject();
    await lock({}, true);
    const selection = { ...session, host: 'ssh://ada@server' };
    const machine = { ...applyDirectoryOverride(getLocalMachine(), directory), name: 'server' };
    const hosts = new HostConnectionPool({ hosts: new Map([['server', async () => localChannel]]) });
    const lab = { ...loadLabConfig(selection), machine };
    const context = { session: { ...selection, chosen: findLab(selection) }, lab, hosts };

    try {
      await expect(confirmDirectory(context, {})).rejects.toThrow(`${directory} on server`);
      plant(`${box}/layers/9`, outside);
      await expect(assertDirectoryTrusted(context, machine)).rejects.toThrow(`${directory} on server: lab has no`);
    } finally {
      await hosts.close();
    }
  });
});

describe('a new directory', () => {
  test.for(['up', 'sandbox up', 'test test.sh', 'check', 'move one host'])(
    'is not written to by lab %s without approval',
    async (command) => {
      const { directory, run } = createProject();

      const { code, stderr } = await run(command);

      expect(code).toBe(2);
      expect(stderr).toContain(`in a custom directory:\n  ${directory} on this machine\n`);
      expect(stderr).toMatch(/to approve non-interactively, use: \S*lab up --yes/);
      expect(['state', 'cache'].filter((name) => existsSync(join(directory, name)))).toEqual([]);
    },
  );

  test('stays unapproved and untouched if the user declines', async () => {
    const { home, lock } = createProject();
    const before = snapshotTree(home);

    await expect(lock({ ask: () => false })).rejects.toThrow(DeclinedError);

    expect(snapshotTree(home)).toEqual(before);
  });

  test('is reported but not approved by a dry run, which shows where a symlink leads', async () => {
    const { home, directory, outside, session, source, plant } = createProject();
    plant('link', outside);
    writeFileSync(session.file, source.replace(directory, `${directory}/link`));
    const onEvent = vi.fn();
    const before = snapshotTree(home);

    await withLabContext({ ...session, onEvent }, (context) => confirmDirectory(context, { dryRun: true }));

    expect(JSON.stringify(onEvent.mock.calls)).toContain(`${directory}/link (resolves to ${outside})`);
    expect(snapshotTree(home)).toEqual(before);
  });
});

describe('an approved directory', () => {
  test('needs no further approval for the same lab, a second lab or a recreated lab', async () => {
    const { directory, plant, lock, run } = createProject();
    const ask = vi.fn((_: Question) => true);
    await lock({ ask });
    plant(`${box}/layers/0`);
    plant(`cache/lab/${unusedImage}/digest`);

    await lock({ ask });
    expect(await lock({ ask, name: 'second' })).toBe(join(directory, 'state/lab/second/box'));
    rmSync(join(directory, box), { recursive: true });
    expect(await run('destroy --yes')).toMatchObject({ code: 0 });
    await lock({ ask });

    expect(ask).toHaveBeenCalledOnce();
  });

  test('serves worker clusters, which cannot prompt, without blocking the primary cluster', async () => {
    const { directory, session, plant, lock } = createProject();
    vi.spyOn(process, 'availableMemory').mockReturnValueOnce(2 ** 40);
    const [worker] = await confirmTestsAndPickWorkers(session, true, () => 2);
    const workerBox = 'state/lab/demo/jobs/2/lab/demo/box';
    plant(`${workerBox}/layers/0`);
    plant(`cache/lab/${unusedImage}/digest`);

    expect(await lock(worker?.session)).toBe(join(directory, workerBox));
    expect(await lock()).toBe(join(directory, box));
  });
});

describe('a directory that version 2.0.0 used', () => {
  test('keeps its lab working without approval', async () => {
    const { directory, source, project, plant, lock } = createProject();
    const { file } = await project('demo', { directory, source });
    writeFileSync(file, source);
    plant(`${box}/layers/0`);
    plant(`cache/lab/${unusedImage}/digest`);

    expect(await lock()).toBe(join(directory, box));
  });

  test('accepts a new lab without approval, despite a symlinked cache and leftover lock files', async () => {
    const { directory, outside, env, plant, lock } = createProject();
    const entry = { where: 'sandbox', directory };
    await writeRegistryEntry(machineRegistryEntryPath(entry, env), entry);
    plant('cache', outside);
    for (const suffix of ['.lock', '.lock.work', '.made-by']) plant(`${box}${suffix}`);

    expect(await lock()).toBe(join(directory, box));
  });
});
