import { readFileSync } from 'node:fs';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { engines, scripts } from '../package.json';
import { dependencies } from '../package.json';
import { findMatchingSources } from './rules/sources.ts';
import { listBundledLibraries } from './bundled-libraries.ts';

/* Tests the package that `npm pack` produces. `npm test` builds it first. */

test('each library is bundled once', () => {
  const libraries = listBundledLibraries('dist');
  expect(libraries).toContain('zod');
  const duplicates = libraries.filter((name, index) => libraries.indexOf(name) !== index);
  expect(duplicates, 'if node_modules is older than package-lock.json, run npm ci').toEqual([]);
});

test('package.json lists each library that the program imports as a dependency', () => {
  const sources = findMatchingSources(/./).map((file) => readFileSync(file, 'utf8'));

  const imported = sources.join('').match(/(?<=(?:from |import\()')(?!node:)(@[^/]+\/)?\w[\w.-]*/g) ?? [];

  expect(Object.keys(dependencies)).toEqual(expect.arrayContaining([...new Set(imported)]));
});

test.each(['18.20.4', '20.19.2', '25.9.0'])(
  'lab and npm run build report in one line that Node %s is too old',
  async (version) => {
    const stub = `Object.defineProperty(process, 'versions', { value: { ...process.versions, node: '${version}' } })`;
    const [minimum] = /\d.*/.exec(engines.node) ?? [];
    expect(scripts.build).toMatch(/^node src\/cli\/node-version\.js && /);
    for (const file of ['dist/lab.js', 'src/cli/node-version.js']) {
      const run = await execa(process.execPath, ['--import', `data:text/javascript,${stub}`, file], {
        reject: false,
      });
      expect(run).toMatchObject({
        exitCode: 2,
        stdout: '',
        stderr:
          `lab requires Node ${minimum} or newer, but ${process.execPath} is version ${version}; ` +
          'see https://nodejs.org/en/download',
      });
    }
  },
);

test('lab reports in one line that it requires Linux', async () => {
  const stub = `Object.defineProperty(process, 'platform', { value: 'darwin' })`;

  const run = await execa(process.execPath, ['--import', `data:text/javascript,${stub}`, 'dist/lab.js'], {
    reject: false,
  });

  expect(run).toMatchObject({
    exitCode: 2,
    stderr: expect.stringMatching(/^lab requires Linux, but this system is darwin.*$/),
  });
});
