import { openSync, writeSync } from 'node:fs';
import type { CommandObserver } from '../hosts/shell-host.ts';
import { invalidInput } from '../model/errors.ts';
import { readProgressLine } from './progress-line.ts';
import { indentLines, toPlainText } from '../util/text.ts';
import { elideMiddle } from '../model/excerpt.ts';
import { redactSecrets } from '../model/redact.ts';

/** Some commands embed a whole script between the shell and its arguments. */
const maxCommandLength = 400;

/**
 * Creates an observer that feeds the progress line and logs reads and commands for `--debug` and LAB_DEBUG.
 * @throws InvalidInputError if the log file cannot be opened
 */
export function createCommandObserver(debug: boolean): CommandObserver {
  const path = process.env.LAB_DEBUG;
  const file = path ? openLog(path) : undefined;
  if (debug) readProgressLine.terminal = false; // In-place updates would garble the log lines.
  return (host, operation) => {
    const at = new Date().toISOString();
    const startedAt = performance.now();
    const endLine = readProgressLine.begin(host);
    return ({ ending = 'failed', code, stderr }) => {
      endLine();
      if (!debug && file === undefined) return;
      const seconds = ((performance.now() - startedAt) / 1000).toFixed(3);
      const result = code === undefined ? ending : `exit code ${code}`;
      const command = elideMiddle(toPlainText(operation), maxCommandLength, ' … ').replaceAll('\n', ' ');
      const lines = toPlainText(stderr).split('\n', 3).filter(Boolean);
      const text = [`${at} ${host} ${seconds} s, ${result}: ${command}`, ...lines.map((line) => indentLines(line, 4))];
      if (debug) process.stderr.write(`${text.join('\n')}\n`);
      if (file !== undefined) writeSync(file, redactSecrets(`${text.join('\n')}\n`));
    };
  };
}

function openLog(path: string): number {
  try {
    return openSync(path, 'a', 0o600);
  } catch (error) {
    throw invalidInput('LAB_DEBUG', `cannot open the log file: ${(error as Error).message}`);
  }
}
