import { existsSync, readdirSync } from 'node:fs';
import { resolve } from 'node:path';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import suites from '../suites.json';

test('every test file belongs to exactly one suite', async () => {
  // test/real/containers/examples.test.ts finds and runs the test files in examples/.
  const testFiles = ['test', 'src', 'recipes', 'tools', 'bench']
    .flatMap((root) => readdirSync(root, { encoding: 'utf8', recursive: true }).map((path) => resolve(root, path)))
    .filter((path) => /\.(test|spec)\.[cm]?[jt]s$/.test(path));

  const { stdout } = await execa('vitest', ['list', '--filesOnly', '--json'], { preferLocal: true });

  const collected = (JSON.parse(stdout) as readonly { file: string }[]).map(({ file }) => file);
  expect(collected.toSorted(), 'list each file once in test/suites.json').toEqual(testFiles.toSorted());
});

test.for(suites)('the suite $name has a gate and lists only existing files', (suite) => {
  const missingFiles = (suite.files ?? []).filter((path) => !path.includes('*') && !existsSync(path));

  expect(['landing', 'release']).toContain(suite.gate);
  expect(missingFiles).toEqual([]);
});
