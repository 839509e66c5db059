import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { IConfiguration, ICruiseOptions, ICruiseResult } from 'dependency-cruiser';
import { afterEach, expect, test } from 'vitest';
// @ts-expect-error: a configuration, without types
import untypedConfig from '../.dependency-cruiser.cjs';
import { recipes } from '../recipes/index.ts';
import { clusters, fenceDevices, hypervisors, systems } from '../src/drivers/index.ts';
import { readLab } from '../src/drivers/read-lab.ts';

const config = untypedConfig as IConfiguration & { options: ICruiseOptions };

/** The rules that `npm run check:imports` enforces, over planted files. */
async function broken(paths: readonly string[]): Promise<readonly string[]> {
  const { cruise } = await import('dependency-cruiser');
  const { output } = await cruise([...paths], {
    ...config.options,
    ruleSet: { forbidden: config.forbidden },
    validate: true,
  });
  return (output as ICruiseResult).summary.violations.map(({ rule, from, to }) => `${rule.name}: ${from} -> ${to}`);
}

const planted = 'src/model/planted.ts';
afterEach(() => rmSync(planted, { force: true }));

test('each chapter of the cookbook has a file in recipes/', () => {
  const files = readdirSync('recipes').flatMap((name) => /^\d+/.exec(name)?.[0] ?? []);
  const chapters = recipes(readLab('guests: {molly: {}, frederick: {}}', 'lab.yaml')).map(({ id }) => id);
  const numbers = chapters.filter((id) => /^\d+$/.test(id));
  expect(files.toSorted()).toEqual([...new Set(numbers)].toSorted());
});

const chapterFiles = readdirSync('recipes').filter((name) => /^\d/.test(name));

test('beside the chapters, recipes/ has only its table of contents, its ids and folders', () => {
  expect(readdirSync('recipes').filter((name) => !chapterFiles.includes(name))).toEqual([
    'cluster',
    'guests',
    'hosts',
    'ids.ts',
    'index.ts',
    'runs',
  ]);
});

test.each(['examples/lab.yaml', 'examples/document.yaml'])(
  'with %s, the id and the title of each step’s chapter lead to its file in recipes/',
  (file) => {
    const chapters = recipes(readLab(readFileSync(file, 'utf8'), file)).filter(({ id }) => /^\d+$/.test(id));

    const names = chapters.map(({ id, title }) => `${id}-${title.replace(/,.*/, '').replaceAll(' ', '-')}.ts`);
    const misplaced = chapters.flatMap(({ id, nodes }) => nodes.filter((node) => !node.id.startsWith(`${id}.`)));

    expect(names.map((name) => name.toLowerCase()).toSorted()).toEqual(chapterFiles.toSorted());
    expect(misplaced.map(({ id }) => id)).toEqual([]);
  },
);

test.each([
  ["import { up } from '../engine/up.ts';\nup;\n", 'src/model imports only what stands below it'],
  ["import { cman } from '../drivers/clusters/cman/index.ts';\ncman;\n", 'a single driver only through driversFor'],
  ["import { execa } from 'execa';\nexeca;\n", 'execa only where processes are started'],
])('a planted import against the rules is found: %j', { tags: 'slow' }, async (text, rule) => {
  mkdirSync(join('src', 'model'), { recursive: true });
  writeFileSync(planted, text);
  expect((await broken(['src/model', 'src/engine'])).join('\n')).toContain(rule);
});

async function lintErrors(text: string, filePath: string): Promise<readonly string[]> {
  const { ESLint } = await import('eslint');
  const { configs } = await import('typescript-eslint');
  // The planted file does not exist, so it has no types.
  const [result] = await new ESLint({ overrideConfig: configs.disableTypeChecked }).lintText(text, { filePath });
  return (result?.messages ?? []).map(({ message }) => message);
}

const driverNames = [
  ...[hypervisors, ...Object.values(hypervisors), clusters, systems].flatMap((drivers) => Object.keys(drivers)),
  ...Object.values(fenceDevices).flatMap((drivers) => Object.values(drivers).map(({ name }) => name)),
];

// Other keys of lab.yaml can be `none` too, so comparing this name is allowed.
test.each([...new Set(driverNames)].filter((name) => name !== 'none'))(
  'no file outside src/drivers compares the driver name %s',
  { tags: 'slow' },
  async (name) => {
    const text = `export const f = (found: string) => found === '${name}';\n`;
    expect((await lintErrors(text, 'src/cli/planted.ts')).join()).toContain('Ask driversFor(lab)');
    expect(await lintErrors(text, 'src/drivers/planted.ts')).toEqual([]);
  },
);

test('only Xen code calls a host dom0', { tags: 'slow' }, async () => {
  const text = "export const f = (host: (name: string) => void) => host('dom0');\n";
  for (const path of ['src/cli/planted.ts', 'src/drivers/clusters/cman/planted.ts'])
    expect((await lintErrors(text, path)).join()).toContain('Only a Xen host is called dom0');
  expect(await lintErrors(text, 'src/drivers/hypervisors/xen-xm/planted.ts')).toEqual([]);
});
