import { readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import type { boot } from '../../recipes/6-boot.ts';
import { sayChange } from '../../src/model/change.ts';
import { scratch } from '../cli/process.ts';
import { course } from '../simulator/trees.ts';
import { freshWorld, lab, labThatIsUp } from '../simulator/world.ts';

/* Follows "Add a step" of docs/internals/contributing.md, on a copy of the recipe. */

const [section = ''] =
  /^## Add a step$[^]*?(?=^## )/m.exec(readFileSync('docs/internals/contributing.md', 'utf8')) ?? [];

/** The blocks of code in a language, without the indentation of their list. */
const blocksOf = (language: string) =>
  [...section.matchAll(new RegExp(`\`\`\`${language}\n([^]*?)^ +\`\`\`$`, 'gm'))].map(([, text = '']) =>
    text.replaceAll(/^ {3}/gm, ''),
  );

function patched(text: string, diff: string): string {
  const before = diff.replaceAll(/^\+.*\n/gm, '').replaceAll(/^ /gm, '');
  expect(text).toContain(before);
  return text.replace(before, diff.replaceAll(/^[+ ]/gm, ''));
}

/** Lets a copy of a file import what the original in this directory imports. */
const importingFrom = (directory: string, text: string) =>
  text.replaceAll(/(?<=from ')\.[^']*/g, (path) => resolve(directory, path));

async function chapterWithTheExample() {
  const directory = scratch();
  const [stepFile, recipeFile] = [join(directory, 'greeting.ts'), join(directory, '6-boot.ts')];
  const recipe = blocksOf('diff').reduce(patched, readFileSync('recipes/6-boot.ts', 'utf8'));
  writeFileSync(stepFile, importingFrom('src/steps', blocksOf('ts').join('')));
  writeFileSync(recipeFile, importingFrom('recipes', recipe).replace(resolve('src/steps/greeting.ts'), stepFile));
  const module = (await import(recipeFile)) as { boot: typeof boot };
  return module.boot(lab, []);
}

test('the dry run of a new lab shows the file of the example', async () => {
  const { hosts } = await freshWorld();

  const { steps } = await course(hosts, [await chapterWithTheExample()], { dry: true });

  const greeting = steps.find(({ id }) => id === '6.greeting-molly');
  expect(greeting?.changes.map(sayChange)).toEqual(['write /etc/motd.d/cluster-lab']);
});

test('lab up writes the file of the example once', async () => {
  const { hosts, at } = await labThatIsUp();
  const chapter = await chapterWithTheExample();
  const notMet = async () => (await course(hosts, [chapter])).steps.filter(({ verdict }) => verdict !== 'met');

  expect((await notMet()).map(({ id }) => id).toSorted()).toEqual(['6.greeting-frederick', '6.greeting-molly']);
  expect(readFileSync(at('molly', 'etc/motd.d/cluster-lab'), 'utf8')).toBe('molly is a guest of the lab lolcats.\n');
  expect(await notMet()).toEqual([]);
});
