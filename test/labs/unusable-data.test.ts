import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { findLab } from '../../src/labs/find-lab.ts';
import { labRegistryEntryPath, machineRegistryEntryPath, writeRegistryEntry } from '../../src/labs/registry.ts';
import { createHome } from '../cli/home-fixture.ts';

/* Stored data that is damaged, or that a newer version of lab has written. */

const server = 'ssh://root@server.invalid';
const newerFormat = /was written by a newer version of lab \(format 2; .*\n +upgrade lab/;

function writeWithParents(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}

describe.each([
  { problem: 'is cut short', alter: (text: string) => text.slice(0, -5), message: /is damaged\n.* rm \S+ && / },
  { problem: 'lacks a key', alter: (text: string) => text.replace('"where"', '"at"'), message: /is damaged/ },
  { problem: 'is newer', alter: (text: string) => text.replace('"format":1', '"format":2'), message: newerFormat },
])('a registry entry that $problem', ({ alter, message }) => {
  /** Creates the project `a`, whose lab was created with `--host`. */
  async function createHomeWithEntry(name = 'a') {
    const home = createHome();
    const entry = {
      ...(await home.project('a', { host: server })),
      name,
      isRenamed: name !== 'a',
      isFirstOfFile: true,
    };
    rmSync(labRegistryEntryPath({ name: 'a', where: server }, home.env));
    const path = labRegistryEntryPath(entry, home.env);
    await writeRegistryEntry(path, entry);
    writeFileSync(path, alter(readFileSync(path, 'utf8')));
    return { ...home, path, file: entry.file };
  }

  test.each(['up --dry-run', 'status', 'destroy --yes', 'destroy --yes --name a', `status --host ${server}`])(
    'stops lab %s, which would otherwise forget the host',
    async (command) => {
      const { run, path } = await createHomeWithEntry();

      const { code, stderr } = await run('a', command);

      expect(code).toBe(1);
      expect(stderr).toContain(path);
      expect(stderr).toMatch(message);
    },
  );

  test('stops a command that would otherwise forget the name', async () => {
    const { env, file, path } = await createHomeWithEntry('renamed');

    expect(() => findLab({ env, file })).toThrow(path);
  });

  test('is reported by lab list, next to the other labs', async () => {
    const { project, run, listed, path } = await createHomeWithEntry();
    await project('b');

    expect(await listed()).toMatchObject([
      { name: 'a', state: 'unknown', host: server },
      { name: 'b', state: 'off' },
    ]);
    expect((await run('', 'list')).stderr).toContain(path);
  });

  test('does not block other labs, even one of the same name', async () => {
    const { env, project, file } = await createHomeWithEntry();
    const other = await project('b');

    expect(findLab({ env, file: other.file }).source).toBe(other.source);
    expect(findLab({ env, name: 'b' }).file).toBe(other.file);
    expect(findLab({ env, file, host: 'sandbox' }).host).toBe('sandbox');
    await project('a');
    expect(findLab({ env, file }).lastHypervisor).toBe('container');
  });
});

test("a machine's unusable entry is reported, and a newer one is not overwritten", async () => {
  const { env, run } = createHome();
  const [damaged, newer] = [{ where: 'ssh://one.invalid' }, { where: 'ssh://two.invalid' }];
  writeWithParents(machineRegistryEntryPath(damaged, env), '');
  writeWithParents(machineRegistryEntryPath(newer, env), '{"format":2}');

  const { stderr } = await run('', 'list');

  expect(stderr).toContain(`${machineRegistryEntryPath(damaged, env)} is damaged`);
  expect(stderr).toMatch(newerFormat);
  await expect(writeRegistryEntry(machineRegistryEntryPath(newer, env), newer)).rejects.toThrow('newer version');
});

test.each([
  { path: 'dom0/var/lib/cluster-lab/lolcats/format', alter: () => '2\n', message: newerFormat },
  { path: 'dom0/var/lib/cluster-lab/lolcats/format', alter: () => '', message: /format on dom0 is damaged/ },
  { path: 'state.json', alter: (text: string) => text.replace('"format": 1', '"format": 2'), message: newerFormat },
])('no command changes a host whose $path has an unusable format', async ({ path, alter, message }) => {
  const { home, run } = createHome();
  const readState = () => readFileSync(join(home, 'host/state.json'), 'utf8');
  await run('', 'up --host simulated:host --only 0');
  writeFileSync(join(home, 'host', path), alter(readState()));
  const before = readState();

  for (const command of ['up', 'status', 'down', 'destroy --yes', 'destroy --yes --name lolcats']) {
    const { code, stderr } = await run('', `${command} --host simulated:host`);
    expect.soft({ code, stderr }, command).toEqual({ code: 1, stderr: expect.stringMatching(message) });
  }
  expect(readState()).toBe(before);
});

test('a stopped sandbox with a newer format is not destroyed', async () => {
  const { home, project, run, listed } = createHome();
  await project('a');
  writeFileSync(join(home, 'state/lab/a/format'), '2\n');

  expect(await run('a', 'destroy --yes')).toMatchObject({ code: 1, stderr: expect.stringMatching(newerFormat) });
  expect(await listed()).toMatchObject([{ name: 'a', guests: 2 }]);
});
