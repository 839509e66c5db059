import { readFileSync } from 'node:fs';
import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { buildCliProgram } from '../../src/cli/main.ts';
import { readJourneys } from './journey.ts';
import { adaptToKvm } from './masks.ts';
import { notRun } from './not-run.ts';
import { readCodeBlocks, readInlineCommands, listBlockCommands, docPages, stripComment } from './doc-blocks.ts';

/*
 * Checks that the journeys cover the documentation. These tests only read files; the other tests in this folder
 * replay the journeys.
 */

const journeys = readJourneys();
const blocks = docPages.flatMap(readCodeBlocks);
const journeyCommands = journeys.flatMap(({ turns }) => turns.map(({ command }) => command));

const withSubcommands = (command: Command): readonly Command[] => [
  command,
  ...command.commands.flatMap(withSubcommands),
];
const lab = await buildCliProgram(() => true);

/** Returns the lines under `Examples:` in a command's help. */
function listHelpExamples(command: Command): readonly string[] {
  let help = '';
  command.configureOutput({ writeOut: (text) => (help += text) }).outputHelp();
  const lines = /^Examples?:\n((?: .*\n?)+)/m.exec(help)?.[1]?.trimEnd().split('\n') ?? [];
  // Two spaces separate an example from its explanation.
  return lines.map((line) => stripComment(line).replace(/ {2}.*/, ''));
}
const helpExamples = withSubcommands(lab).flatMap(listHelpExamples);

test('every command in a code block is run by a journey or marked as not run', () => {
  const missing = blocks
    .filter((block) => block.notRun === undefined)
    .flatMap((block) =>
      listBlockCommands(block)
        .filter((command) => !journeyCommands.includes(command) && !(command in notRun))
        .map((command) => `${block.page}: ${command}`),
    );

  expect(missing).toEqual([]);
});

/** Returns the options on a command line that the command does not accept. */
function findUnknownOptions(line: string): readonly string[] {
  const words = (/\blab (.*?)( -- | [|&;<>]|$)/.exec(line)?.[1] ?? '').split(' ');
  const path = [lab];
  for (const word of words)
    path.push(...(path.at(-1)?.commands.filter((subcommand) => subcommand.name() === word) ?? []));
  const known = ['--help', ...path.flatMap(({ options }) => options.map(({ long }) => long))];
  return words.flatMap((word) => /^--[\w-]+/.exec(word)?.[0] ?? []).filter((option) => !known.includes(option));
}

test('commands in --help, prose and code blocks use only existing options', () => {
  const documented = [...helpExamples, ...docPages.flatMap(readInlineCommands), ...blocks.flatMap(listBlockCommands)];

  expect(helpExamples.length).toBeGreaterThan(40);
  expect(findUnknownOptions('lab snapshot restore clean --yes --no-such')).toEqual(['--no-such']);
  expect(documented.filter((line) => findUnknownOptions(line).length > 0)).toEqual([]);
});

test('every file in a code block is used by a journey or marked as not run', () => {
  const files = blocks.filter(({ language, notRun }) => !['', 'console'].includes(language) && notRun === undefined);

  const unused = files.filter(({ file }) => !journeyCommands.some((command) => command.includes(`~/blocks/${file}`)));

  expect(unused.map(({ file }) => file)).toEqual([]);
});

test.for(blocks.filter(({ language }) => language === 'yaml'))(
  '$file is a valid lab.yaml, even if no journey uses it',
  ({ text }) => {
    const guests = /^guests:/m.test(text) ? '' : 'guests: { molly: {}, frederick: {} }\n';

    expect(() => parseLab(guests + text, 'lab.yaml')).not.toThrow();
  },
);

test('after every error, the journey follows a hint that differs from the failed command', () => {
  const errors = journeys.flatMap(({ turns }) => turns.map((turn, n) => ({ ...turn, next: turns[n + 1] })));

  for (const { command, screen, shows, next } of errors.filter((turn) => turn.exitCode !== 0 && !turn.failsBecause)) {
    expect(next, command).toMatchObject({ exitCode: 0 });
    expect(shows?.source ?? screen, command).toContain(next?.command);
    expect(next?.command).not.toBe(command);
  }
});

test('every lab command is run by a journey', () => {
  // The faults have their own table in docs/reference/faults.md.
  const names = lab.commands.flatMap((command) =>
    command.commands.length === 0 || ['fault', 'completion'].includes(command.name())
      ? command.name()
      : command.commands.map((subcommand) => `${command.name()} ${subcommand.name()}`),
  );

  expect(names.filter((name) => !journeyCommands.some((command) => `${command} `.startsWith(`lab ${name} `)))).toEqual(
    [],
  );
});

test.for(journeys)('with KVM, the journey $name expects no warning about emulation', ({ path }) => {
  expect(adaptToKvm(readFileSync(path, 'utf8'))).not.toMatch(/\/dev\/kvm|nested virtualisation|are emulated/);
});
