import { truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runLab } from './in-process.ts';
import { createRunningLabCopy, createTempDirectory, runLabProcess } from './process.ts';

const host = ['--host', 'simulated:world'];
const dryRun = ['up', '--dry-run', ...host];

test.each([
  ['lab.yaml', '256 KiB', '', [...dryRun, '--file', 'huge']],
  ['a resource file', '4 MiB', 'cluster: { resources: huge }', dryRun],
  ['a copied file', '64 GiB', 'setup: { files: [{ from: huge, to: /huge }] }', dryRun],
  ['a domain file', '1 MiB', '', ['rewrite', 'huge', '--name', 'molly']],
])('%s over %s is refused with a small heap', async (kind, limit, labYaml, args) => {
  const cwd = createTempDirectory();
  writeFileSync(join(cwd, 'lab.yaml'), labYaml);
  writeFileSync(join(cwd, 'huge'), '');
  truncateSync(join(cwd, 'huge'), 100 * 1024 ** 3);

  const { code, stderr } = await runLabProcess(args, { cwd, NODE_OPTIONS: '--max-old-space-size=128' });

  expect(stderr).toContain(`is larger than ${limit}, the limit for ${kind}`);
  expect(code).toBe(2);
});

test.each([
  ['a resource file', 'cluster: { resources: own }', '<!-- caf\xe9 --><configuration/>'],
  ['a resource file of unknown format', 'cluster: { resources: own }', 'echo hello'],
  ['lab.yaml', '# caf\xe9', ''],
])('a lab can be inspected, stopped and destroyed although %s is refused', async (_, labYaml, resources) => {
  const cwd = await createRunningLabCopy();
  writeFileSync(join(cwd, 'lab.yaml'), labYaml, 'latin1');
  writeFileSync(join(cwd, 'own'), resources, 'latin1');

  const codes = [];
  for (const args of [['up'], ['status'], ['down'], ['destroy', '--yes']])
    codes.push((await runLab([...args, ...host], { cwd })).code);

  expect(codes).toEqual([2, 0, 0, 0]);
});
