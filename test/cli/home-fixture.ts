import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ListedLab } from '../../src/labs/list.ts';
import { type LabRegistryEntry, labRegistryEntryPath, writeRegistryEntry } from '../../src/labs/registry.ts';
import { runLab } from './in-process.ts';
import { createTestEnvironment, createTempDirectory } from './process.ts';

/** Creates a home directory for test projects. */
export function createHome(runner = runLab) {
  const home = createTempDirectory();
  const { XDG_STATE_HOME, XDG_CACHE_HOME } = createTestEnvironment(home);
  const env = { XDG_STATE_HOME, XDG_CACHE_HOME };

  /** Creates a project with a stopped lab. A lab with `host` has only a registry entry. */
  async function project(
    name: string,
    overrides: Partial<LabRegistryEntry> = {},
  ): Promise<LabRegistryEntry & { readonly file: string }> {
    const source = `name: ${name}\nguests: {one: {}, two: {}}\n`;
    const file = join(home, name, 'lab.yaml');
    mkdirSync(join(home, name, 'test'), { recursive: true });
    writeFileSync(file, source);
    const where = overrides.host ?? 'sandbox';
    const registryEntry = {
      name,
      where,
      hypervisor: 'container',
      isSandbox: true,
      guests: 2,
      source,
      ...overrides,
      file,
    };
    await writeRegistryEntry(labRegistryEntryPath(registryEntry, env), registryEntry);
    const domains = join(home, 'state/lab', name, 'box/changes/etc/libvirt/qemu');
    if (overrides.host !== undefined) return registryEntry;
    mkdirSync(domains, { recursive: true });
    for (const guest of ['one', 'two']) writeFileSync(join(domains, `${guest}.xml`), '');
    return registryEntry;
  }

  const run = (directory: string, command: string, variables: NodeJS.ProcessEnv = {}) =>
    runner(command.split(' '), { cwd: join(home, directory), ...env, ...variables });
  async function listed(): Promise<readonly ListedLab[]> {
    const lines = (await run('', 'list --json')).stdout.split('\n').filter(Boolean);
    // Root may have a lab on the machine that runs this test.
    return lines.map((line) => JSON.parse(line) as ListedLab).filter(({ owner }) => owner === undefined);
  }
  return { home, env, project, run, listed };
}

/** Each command's required arguments, or undefined if the command creates the lab or needs none. */
export const commandArguments: Readonly<Record<string, string | undefined>> = {
  up: undefined,
  test: undefined,
  check: undefined,
  disconnect: undefined,
  'sandbox up': undefined,
  'fault random': undefined,
  status: '',
  'fence-test': '',
  wait: '',
  watch: '',
  logs: '',
  doctor: '',
  ssh: 'one -- true',
  copy: 'lab.yaml one:/root',
  forward: '8080 one:80',
  'ssh-config': '',
  inventory: '',
  console: 'one',
  down: '',
  destroy: '--yes',
  'fault end': '',
  'fault power': 'one',
  'sandbox down': '',
  'sandbox ssh': '-- true',
  'sandbox destroy': '',
  'sandbox status': '',
  'snapshot list': '',
  'snapshot save': 'clean',
  'snapshot restore': 'clean --yes',
  'snapshot delete': 'clean',
  move: 'one host',
};

/** Names of cached images. Only the first belongs to a lab. */
export const [usedImage, unusedImage] = ['box-0000000000000001', 'guests-0000000000000002'];

/** Creates a home directory with one project and a populated image cache. */
export async function createHomeWithImages() {
  const fixture = createHome();
  await fixture.project('a');
  const cache = join(fixture.home, 'cache/lab');
  for (const name of [usedImage, unusedImage, 'my-own']) mkdirSync(join(cache, name), { recursive: true });
  mkdirSync(join(fixture.home, 'state/lab/a/box/systems', usedImage), { recursive: true });
  return { ...fixture, cache };
}
