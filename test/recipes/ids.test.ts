import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { chapterIds, stepIds } from '../../src/model/ids.ts';
import { buildRecipeChapters } from '../../recipes/index.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';

/** Patterns that match a reference to a chapter number in code or comments. */
const chapterNumberPatterns = [
  // A step id: '9.online', `7.${name}`.
  /['"`](10|\d)\.([a-z]|\$\{)/,
  /--only (10|\d)\b/,
  /\b([Cc]hapters?|[Ss]teps?) (10|\d)\b/,
  // A chapter id, as an argument or in a list: createRerunChaptersFix('…', '7'), chapters: ['6'].
  /([Cc]hapters?\w*)(\(|: \[| = \[)[^)]*?(?<!\w)'(10|\d)'/,
  /\b(id|chapter)(:| [!=]==) '(10|\d)'/,
];

const findChapterNumbers = (text: string) => chapterNumberPatterns.flatMap((pattern) => pattern.exec(text)?.[0] ?? []);

test('no file outside recipes/ refers to a chapter by number', () => {
  const files = readdirSync('src', { encoding: 'utf8', recursive: true }).filter(
    (name) => name.endsWith('.ts') && name !== 'model/ids.ts',
  );

  const found = files.flatMap((name) =>
    findChapterNumbers(readFileSync(`src/${name}`, 'utf8')).map((text) => `${name}: ${text}`),
  );

  expect(found).toEqual([]);
});

test('every name in src/model/ids.ts refers to an existing chapter or step', () => {
  const text = 'hypervisor: kvm\nguests: {molly: {}, frederick: {}}';
  const resources = { path: '/own', name: 'own', text: () => '', mode: () => 0o644 };
  const lab = parseLab(text, 'lab.yaml');
  const chapters = buildRecipeChapters({ ...lab, resources, cluster: { ...lab.cluster, health: 'health.sh' } });

  const declaredIds = Object.values(stepIds).map((id) => (typeof id === 'string' ? id : id('molly')));

  expect(chapters.map(({ id }) => id)).toEqual(expect.arrayContaining(Object.values(chapterIds)));
  expect(chapters.flatMap(({ steps }) => steps.map(({ id }) => id))).toEqual(expect.arrayContaining(declaredIds));
});
