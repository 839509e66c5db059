import { machine } from 'node:os';
import { expect, test } from 'vitest';
import type { Argv, HostReader } from '../../src/model/host.ts';
import { readRemoteMachine, applyDirectoryOverride } from '../../src/places/sandbox/machines.ts';

/** Creates a machine with the given CPU architecture and the user ada. */
function createFakeMachine(architecture: string, hasMmdebstrap: boolean): HostReader {
  const responses: Readonly<Record<string, string>> = { 'uname -m': architecture, 'printenv HOME': '/ada' };
  const read = (argv: Argv) =>
    Promise.resolve({ code: argv[0] === 'which' && !hasMmdebstrap ? 1 : 0, stdout: responses[argv.join(' ')] ?? '' });
  return { name: 'server', read } as unknown as HostReader;
}

const readFakeServer = (architecture: string) =>
  readRemoteMachine(createFakeMachine(architecture, false), createFakeMachine(machine(), true), undefined);

test('images are built locally for a server only if the CPU architectures match', async () => {
  const other = machine() === 'x86_64' ? 'aarch64' : 'x86_64';

  expect((await readFakeServer(machine())).buildsImages).toBe(false);
  expect((await readFakeServer(other)).buildsImages).toBe(true);
});

test.each([
  ['x86_64', '/ada/.cache/lab', '/scratch/cache/lab'],
  ['aarch64', '/ada/.cache/lab/aarch64', '/scratch/cache/lab/aarch64'],
])('images for %s have a separate cache', async (architecture, defaultCache, overriddenCache) => {
  const server = await readFakeServer(architecture);

  expect([server.cache, applyDirectoryOverride(server, '/scratch').cache]).toEqual([defaultCache, overriddenCache]);
});
