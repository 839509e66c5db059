import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { recipes } from '../recipes/index.ts';
import { readLab } from '../src/drivers/read-lab.ts';

/* What the pages name must exist. */

const filesIn = (directory: string) =>
  readdirSync(directory, { encoding: 'utf8', recursive: true }).map((name) => `${directory}/${name}`);
const pages = ['README.md', ...filesIn('docs'), ...filesIn('examples')].filter((path) => path.endsWith('.md'));
const found = (page: string, pattern: RegExp) => readFileSync(page, 'utf8').match(pattern) ?? [];

/** The anchors of the headings of a page, as GitHub makes them. */
const anchorsOf = (page: string) =>
  (
    readFileSync(page, 'utf8')
      .replace(/^```[^]*?^```$/gm, '')
      .match(/(?<=^#+ ).*/gm) ?? []
  ).map((heading) =>
    heading
      .toLowerCase()
      .replace(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  );

/** The links of a page to files of the project. */
const linksOf = (page: string) =>
  found(page, /(?<=\]\()(?!\w+:)[^)\s]+/g).map((link) => {
    const [path, anchor] = link.split('#');
    return { link, anchor, file: path ? join(dirname(page), path) : page };
  });

test.each([...pages, 'CHANGELOG.md'])('the links of %s lead to files and headings', (page) => {
  const broken = linksOf(page).filter(
    ({ file, anchor }) => !existsSync(file) || (anchor !== undefined && !anchorsOf(file).includes(anchor)),
  );

  expect(broken.map(({ link }) => link)).toEqual([]);
});

test('the pages that the code names exist', () => {
  const files = ['src', 'recipes', 'examples'].flatMap(filesIn).filter((path) => /\.(ts|js|sh|yaml)$/.test(path));

  const named = files.flatMap((file) => found(file, /\bdocs\/[\w/-]+\.md/g));

  expect(named.filter((page) => !existsSync(page))).toEqual([]);
});

test.each([
  ['docs/README.md', pages.filter((page) => page.startsWith('docs/'))],
  ['examples/README.md', filesIn('examples').filter((path) => existsSync(`${path}/lab.yaml`))],
])('%s lists them all', (index, all) => {
  const listed = [index, ...linksOf(index).map(({ file }) => file)];

  expect(all.filter((path) => !listed.includes(path))).toEqual([]);
});

test('README has at most 700 words', () => {
  expect(found('README.md', /\S+/g).length).toBeLessThanOrEqual(700);
});

test('the lines of the dry run in README are real ones', () => {
  const [, shown = ''] = /^\$ lab up --dry-run.*\n([^]*?)^\$/m.exec(readFileSync('README.md', 'utf8')) ?? [];

  expect(shown).not.toBe('');
  expect(found('test/cli/golden/dry-run-dom0.txt', /^.*/gm)).toEqual(
    expect.arrayContaining(shown.trimEnd().split('\n')),
  );
});

test('the tutorial shows the lab.yaml of its example', () => {
  expect(readFileSync('docs/tutorial.md', 'utf8')).toContain(readFileSync('examples/tutorial/lab.yaml', 'utf8'));
});

const code = ['src', 'recipes', 'test'].flatMap(filesIn);

test.each(pages)('the examples and source files that %s names exist', (page) => {
  const examples = found(page, /(?<![\w/.])examples\/[\w/.-]*\w/g);
  // Pages leave out the first folders of a source file.
  // A word in capitals, as in commands/NAME.ts, stands for any name.
  const sources = found(page, /(?<=`)[a-z\d][a-z\d/.-]*\.ts(?=`)/g);

  expect(examples.filter((path) => !existsSync(path))).toEqual([]);
  expect(sources.filter((name) => !existsSync(name) && !code.some((path) => `/${path}`.endsWith(`/${name}`)))).toEqual(
    [],
  );
});

const optionsOf = ({ options, commands }: Command): readonly (string | undefined)[] => [
  ...options.map(({ long }) => long),
  ...commands.flatMap(optionsOf),
];

test.each(pages)('lab has the commands and options that %s names', async (page) => {
  // A page writes a command of lab at the start of a line, or after a backtick.
  // The words after `--` are for another program.
  const lines = found(page, /(?<=(?:`|^\$ |^)(?:\.\/)?lab )[a-z][^`#|&;\n]*/gm).map((line) =>
    line.replace(/ -- .*/, ''),
  );

  for (const line of lines) {
    const [name, ...words] = line.split(/[ =]/);
    const { command } = (await import(`../src/cli/commands/${name}.ts`)) as { command: Command };
    const known = [...optionsOf(command), '--help', '--debug'];
    expect(
      words.filter((word) => word.startsWith('--') && !known.includes(word)),
      `lab ${line}`,
    ).toEqual([]);
  }
});

const cookbook = readFileSync('examples/document.yaml', 'utf8');
const today = 'guests: {molly: {}, frederick: {}}\ncluster: {tieBreaker: quorum-disk}\n';

test.each([
  [
    'xm + cman',
    2,
    [
      cookbook.replace('stack: cman', '$&\n  tieBreaker: quorum-disk'),
      cookbook.replace(/^dom0Cluster:.*/m, 'dom0Cluster: none'),
    ],
  ],
  ['xl + pacemaker', 3, [`${today}hypervisor: xen`, `${today}hypervisor: kvm`]],
])('lab up has each step that docs/internals/document.md names for %s', (_, column, texts) => {
  const ids = texts
    .flatMap((text) => recipes(readLab(text, 'lab.yaml')))
    .flatMap(({ nodes }) => nodes.map(({ id }) => id));
  const cells = found('docs/internals/document.md', /^\|.*/gm).map((row) => row.split('|')[column]);

  const named = cells.join().match(/(?<=`)\d+\.[a-zA-Z][\w-]*(?=`)/g) ?? [];

  // GUEST stands for the name of a guest. An id that ends with a hyphen, such as `9.corosync-`, also lacks this name.
  const exists = (id: string) => ids.includes(id.replace(/(GUEST|(?<=-))$/, 'frederick').replace('GUEST', 'molly'));
  expect(named.length).toBeGreaterThan(20);
  expect(named.filter((id) => !exists(id))).toEqual([]);
});
