import { stripNumbers } from '../../util/text.ts';

/** Matches informational lines, and the exit reason, which is already part of the result. */
const ignoredPattern = /^(INFO|DEBUG):|^ocf-exit-reason:/;
/** Matches the generic messages that systemd logs for every failed unit. */
const systemdBoilerplate =
  /^(Failed to start |Job for |See "system)|\.service: (Failed with|\w+ process exited|Start request)/;
const errorPattern = /error|fail|fatal|cannot|can't|could ?n[o']t|unable|denied|refused|no such|not found|invalid/i;

/**
 * Returns up to two lines of agent output that are most likely to explain a failure. It picks the first and last
 * errors because a script prints the cause first, whereas a traceback prints it last.
 * @param result - the result already shown to the user; lines that repeat it are skipped
 */
export function findAgentErrorLines(output: string, result = ''): readonly string[] {
  const lines = output
    .split('\n')
    .map((line) => line.trim())
    .filter(
      (line) => line !== '' && !ignoredPattern.test(line) && !result.includes(`(${line.replace(/^ERROR: /, '')})`),
    );
  const errors = lines.filter((line) => errorPattern.test(line) && !systemdBoilerplate.test(line));
  if (errors.length === 0) return lines.slice(-1);
  return [...new Set([...errors.slice(0, 1), ...errors.slice(-1)])];
}

const fatalPattern = /\b(fatal|alert|emerg|panic|crit(ical)?)\b/i;

/** Matches lines that are not errors but may explain why a program is not behaving as configured. */
const warningPattern = /warn|ignor|not allowed|not able|mismatch|violation|unknown|unexpected|disabl|because/i;

/** A line counts as repeated once it has occurred this often, ignoring differences in numbers. */
const minRepeats = 3;

function findLastRepeated(lines: readonly string[]): string | undefined {
  const shapes = lines.map(stripNumbers);
  return lines.findLast((_, n) => shapes.filter((shape) => shape === shapes[n]).length >= minRepeats);
}

/** Returns the errors that a log repeats, the most frequent first. `line` is the last occurrence. */
export function listRepeatedErrors(lines: readonly string[]): readonly { line: string; count: number }[] {
  const errors = new Map<string, { line: string; count: number }>();
  for (const line of lines.filter((text) => errorPattern.test(text) && !systemdBoilerplate.test(text)))
    errors.set(stripNumbers(line), { line, count: (errors.get(stripNumbers(line))?.count ?? 0) + 1 });
  return [...errors.values()].filter(({ count }) => count >= minRepeats).sort((a, b) => b.count - a.count);
}

/**
 * Returns the line of a unit's journal that is most likely to explain why the unit is not working. If the process
 * exited, this is its first fatal error or else its last output. A process that is still running tends to log its
 * problem repeatedly; failing that, its latest fatal error is used.
 * @returns undefined if no line indicates a problem
 */
export function findJournalErrorLine(journal: string): string | undefined {
  const lines = journal.split('\n');
  // systemd logs "was skipped" when a package starts its unit before it is configured. Ignore that line if the unit
  // has started since.
  const startsLater = (line: string, n: number) => {
    const [unit = ''] = line.split(' ');
    return lines.slice(n).some((later) => later.startsWith(`Started ${unit} `));
  };
  const relevant = lines.filter((line, n) => !(line.includes(' was skipped because ') && startsLater(line, n)));
  const errors = relevant.filter((line) => errorPattern.test(line) && !systemdBoilerplate.test(line));
  const fatals = errors.filter((entry) => fatalPattern.test(entry));
  const exitIndex = relevant.findIndex((line) => line.includes(' process exited, code=exited'));
  // If the preceding line comes from systemd, the process printed nothing.
  const lastOutput = relevant[exitIndex - 1]?.match(/^Start(ed|ing) |: Failed at step /)
    ? undefined
    : relevant[exitIndex - 1];
  const suspects = relevant.filter((line) => errors.includes(line) || warningPattern.test(line));
  const warnings = suspects.filter((entry) => warningPattern.test(entry));
  const causeIfRunning = findLastRepeated(warnings) ?? fatals.at(-1) ?? findLastRepeated(suspects);
  const causeIfExited = fatals[0] ?? lastOutput;
  const cause = exitIndex < 0 ? causeIfRunning : causeIfExited;
  const chosen = cause ?? errors[0] ?? suspects[0];
  return chosen?.trim().replace(/\s+/g, ' ');
}
