import { existsSync, readdirSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { readLab } from '../../src/drivers/read-lab.ts';
import { program } from '../../src/cli/main.ts';
import { type Journey, journeys } from './journey.ts';
import { notRun } from './not-run.ts';
import { blocksOf, commandsInText, commandsOf, pages, withoutComment } from './shown.ts';

/*
 * The journeys must cover what lab shows to people. These tests only read files.
 * containers.test.ts and machines.test.ts prove that the files are true.
 */

const all = journeys();
const blocks = pages.flatMap(blocksOf);
const commandsIn = (some: readonly Journey[]) => some.flatMap(({ turns }) => turns.map(({ command }) => command));
const typed = commandsIn(all);

const withSubcommands = (command: Command): readonly Command[] => [
  command,
  ...command.commands.flatMap(withSubcommands),
];
const lab = await program(() => true);

/** The lines below `Examples:` in the help of a command. */
function examplesOf(command: Command): readonly string[] {
  let help = '';
  command.configureOutput({ writeOut: (text) => (help += text) }).outputHelp();
  const lines = /^Examples?:\n((?: .*\n?)+)/m.exec(help)?.[1]?.trimEnd().split('\n') ?? [];
  // Two blanks begin an explanation.
  return lines.map((line) => withoutComment(line).replace(/ {2}.*/, ''));
}
const helpExamples = withSubcommands(lab).flatMap(examplesOf);

test('a journey types each command that a block shows, or a comment above the block says why not', () => {
  const missing = blocks
    .filter((block) => block.notRun === undefined)
    .flatMap((block) => {
      // `lab test` in the page of an example means the tests of this example.
      const example = block.page.startsWith('examples/') && `example-${basename(dirname(block.page))}`;
      const there = example ? commandsIn(all.filter(({ name }) => name.startsWith(example))) : typed;
      return commandsOf(block)
        .filter((command) => !there.includes(command) && !(command in notRun))
        .map((command) => `${block.page}: ${command}`);
    });

  expect(missing).toEqual([]);
});

test('a journey types each example of --help', () => {
  expect(helpExamples.length).toBeGreaterThan(40);
  expect(helpExamples.filter((command) => !typed.includes(command) && !(command in notRun))).toEqual([]);
});

test('a journey types each command that a sentence or a table names', () => {
  // A sentence may name only the beginning of a command: `lab snapshot`.
  const isTyped = (named: string) =>
    typed.some((command) => `${command.replace('./lab', 'lab')} `.startsWith(`${named.replace('./lab', 'lab')} `));

  expect(
    [...new Set(pages.flatMap(commandsInText))].filter((command) => !isTyped(command) && !(command in notRun)),
  ).toEqual([]);
});

test('a journey uses each file that a block shows, or a comment above the block says why not', () => {
  const files = blocks.filter(({ language, notRun }) => !['', 'console'].includes(language) && notRun === undefined);

  const unused = files.filter(({ file }) => !typed.some((command) => command.includes(`~/blocks/${file}`)));

  expect(unused.map(({ file }) => file)).toEqual([]);
});

test.for(blocks.filter(({ language }) => language === 'yaml'))(
  'lab accepts $file, also if no journey uses it',
  ({ text }) => {
    const guests = /^guests:/m.test(text) ? '' : 'guests: { molly: {}, frederick: {} }\n';

    expect(() => readLab(guests + text, 'lab.yaml')).not.toThrow();
  },
);

test('each example has a journey', () => {
  const examples = readdirSync('examples').filter((name) => existsSync(`examples/${name}/lab.yaml`));

  expect(examples.filter((example) => !all.some(({ name }) => name === `example-${example}`))).toEqual([]);
});

test('not-run.txt lists all that is shown and not run', async () => {
  const shown = [...helpExamples, ...pages.flatMap(commandsInText), ...blocks.flatMap(commandsOf)];
  const lines = [
    ...blocks.flatMap(({ page, text, notRun }) => (notRun ? `${page}: ${text.split('\n')[0]} …\n  ${notRun}\n` : [])),
    ...Object.entries(notRun).map(([command, reason]) => `${command}\n  ${reason}\n`),
    ...all.flatMap(({ name, onlyInFullSoak: reason }) =>
      reason ? `the journey ${name}\n  only in a full soak, because ${reason}\n` : [],
    ),
  ];

  expect(Object.keys(notRun).filter((command) => !shown.includes(command))).toEqual([]);
  await expect(lines.join('')).toMatchFileSnapshot('not-run.txt');
});

test('after each error, the journey types a hint of that screen, which is not the command that failed', () => {
  const errors = all.flatMap(({ turns }) => turns.map((turn, n) => ({ ...turn, next: turns[n + 1] })));

  for (const { command, screen, shows, next } of errors.filter((turn) => turn.exitCode !== 0 && !turn.failsBecause)) {
    expect(next, command).toMatchObject({ exitCode: 0 });
    expect(shows?.source ?? screen, command).toContain(next?.command);
    expect(next?.command).not.toBe(command);
  }
});

/** These commands need no guests. */
const withoutGuests = ['rewrite', 'init', 'schema', 'completion'];

test('each command runs once with containers and once with machines in .ci/run', async () => {
  // The faults have their own table in docs/reference/faults.md.
  const names = lab.commands.flatMap((command) =>
    command.commands.length === 0 || ['fault', 'completion'].includes(command.name())
      ? command.name()
      : command.commands.map((subcommand) => `${command.name()} ${subcommand.name()}`),
  );
  const journeyWith = (name: string, guests: Journey['guests']) =>
    all.find(
      (journey) =>
        !journey.onlyInFullSoak &&
        !journey.isVariant &&
        journey.guests === guests &&
        commandsIn([journey]).some((command) => `${command.replace('./lab', 'lab')} `.startsWith(`lab ${name} `)),
    )?.name ?? 'MISSING';

  const rows = names.map((name) =>
    withoutGuests.includes(name)
      ? [name, journeyWith(name, 'none')]
      : [name, journeyWith(name, 'containers'), journeyWith(name, 'machines')],
  );

  const table = [['command', 'with containers', 'with machines'], ...rows]
    .map((row) =>
      row
        .map((cell) => cell.padEnd(20))
        .join('')
        .trimEnd(),
    )
    .join('\n');
  expect(table).not.toContain('MISSING');
  await expect(`${table}\n`).toMatchFileSnapshot('commands.txt');
});
