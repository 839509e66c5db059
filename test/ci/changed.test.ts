import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { selectAffectedSuites } from '../../tools/ci/changed-suites.mjs';
import suites from '../suites.json';

const listFiles = (root: string) =>
  readdirSync(root, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name));

test.for([
  ['LICENSE', 'fast lint'],
  ['docs/glossary.md', 'fast lint guides'],
  ['test/real/containers/dns.test.ts', 'fast lint sandbox'],
  ['test/hosts/lock.integration.test.ts', 'fast lint integration'],
  ['test/real/xen/existing-dom0.ts', 'fast lint integration xen-cluster xen-dom0'],
  [
    'src/drivers/hypervisors/xen-xl/index.ts',
    'fast lint integration interruptions smoke quick-start kill-points xen-cluster configuration xen-dom0',
  ],
] as const)('a change to %s selects %s', ([path, expected]) => {
  expect(selectAffectedSuites(suites, [path]).map(({ name }) => name)).toEqual(expected.split(' '));
});

test('every source file is covered by a release suite', () => {
  const releaseSuites = suites.filter(({ gate }) => gate === 'release');

  const uncovered = ['src', 'recipes']
    .flatMap(listFiles)
    .filter((path) => selectAffectedSuites(releaseSuites, [path]).length === 0);

  expect(uncovered).toEqual([]);
});

test('every entry of "covers" matches a file', () => {
  const files = [
    ...readdirSync('.'),
    ...['.ci', 'docs', 'examples', 'recipes', 'src', 'test', 'tools'].flatMap(listFiles),
  ];
  const patterns = [...new Set(suites.flatMap(({ covers }) => covers))];

  const stale = patterns.filter((pattern) => selectAffectedSuites([{ covers: [pattern] }], files).length === 0);

  expect(stale).toEqual([]);
});
