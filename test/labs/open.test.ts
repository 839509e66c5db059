import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { provisionLab } from '../../src/api/up.ts';
import * as yamlSource from '../../src/config/yaml-source.ts';
import { withLabContext } from '../../src/labs/open.ts';
import { places } from '../../src/places/index.ts';

afterEach(() => vi.restoreAllMocks());

function createProject() {
  const directory = mkdtempSync(join(tmpdir(), 'lab-open-'));
  const file = join(directory, 'lab.yaml');
  writeFileSync(file, 'name: opened\nhypervisor: xen\nguests: 2\n');
  return { file, host: `simulated:${directory}/host`, env: { XDG_STATE_HOME: directory }, places };
}

test.each([undefined, 'renamed'])('lab up parses lab.yaml once, with the name %s', async (name) => {
  const parse = vi.spyOn(yamlSource, 'parseYamlSource');

  await provisionLab({ ...createProject(), name }, { dryRun: true });

  expect(parse).toHaveBeenCalledOnce();
});

test('only the place that has the lab is loaded', async () => {
  const spied = places.map((entry) => ({ ...entry, load: vi.fn(entry.load) }));

  await withLabContext({ ...createProject(), places: spied }, async () => {});

  const loaded = spied.filter(({ load }) => load.mock.calls.length > 0);
  expect(loaded.map(({ locations }) => locations)).toEqual([['simulated']]);
});

test.each(['emulated:dir', 'sandbox:dir', 'ssh:server'])('no place accepts --host %s', async (host) => {
  await expect(withLabContext({ ...createProject(), host }, async () => {})).rejects.toMatchObject({
    exitCode: 2,
    message: expect.stringContaining(`invalid host "${host}": specify local, sandbox`),
  });
});
