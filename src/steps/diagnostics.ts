import { quoteArgv } from '../model/quote.ts';
import { flatMapAsync } from '../util/async-arrays.ts';
import type { Argv, HostReader } from '../model/host.ts';
import type { HostReaders } from '../model/step.ts';
import { truncateText } from '../model/excerpt.ts';

/* Diagnostic commands run automatically on failure, because in CI the guests are gone by the time anyone looks. */

/** The maximum number of lines to show per command, and of characters per line. */
const outputLimits = { lines: 20, characters: 300 };

/** Matches lines without any text, and Node or Java stack frames. */
const noisePattern = /^\W*$|^\s+at \S/;

type LineFilter = (line: string, index: number, all: readonly string[]) => boolean;

/** Selects the last failure in a unit's journal, because earlier ones may already have been fixed. */
export const isLineFromLastFailure: LineFilter = (_line, index, all) =>
  all.slice(index).filter((line) => line.includes(': Failed with result ')).length <= 1;

/**
 * Runs a read-only command and formats its output for an error report.
 * @param isRelevant - filters the output lines
 * @returns the command line followed by the tail of its output, without duplicate lines
 */
export async function readDiagnosticOutput(host: HostReader, argv: Argv, isRelevant: LineFilter = () => true) {
  const { stdout, stderr } = await host.read(argv);
  const all = `${stdout}\n${stderr}`.split('\n');
  const newestFirst = new Set(all.filter((line, n) => isRelevant(line, n, all) && !noisePattern.test(line)).reverse());
  const lines = [...newestFirst].slice(0, outputLimits.lines).reverse();
  if (lines.length === 0) lines.push('(no output)');
  return [
    `${host.name}# ${quoteArgv(argv)}`,
    ...lines.map((line) => `  ${truncateText(line, outputLimits.characters)}`),
  ];
}

/** Creates a `diagnose` callback that runs these commands on the step's host. */
export const diagnoseWith =
  (...commands: readonly Argv[]) =>
  ({ host }: HostReaders): Promise<readonly string[]> =>
    flatMapAsync(commands, (argv) => readDiagnosticOutput(host, argv));

/** Returns the command that prints a unit's most recent log lines. */
export const unitJournalArgv = (unit: string): Argv => ['journalctl', '-u', unit, '-n', '100', '-o', 'cat'];
