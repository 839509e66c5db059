import { stripVTControlCharacters } from 'node:util';
import wrapAnsi from 'wrap-ansi';
import { redactSecrets } from '../model/redact.ts';

/* wrap-ansi takes as long to load as Node to start, so `lab up` and `lab status` must not import this file. */

/** Word-wraps text. It is redacted first, because a line break could separate a secret from what marks it. */
export const wrapText = (text: string, width: number, options?: Parameters<typeof wrapAnsi>[2]): string =>
  wrapAnsi(redactSecrets(text), width, options);

/**
 * Returns `prefix` followed by `text`, word-wrapped with a hanging indent if stdout is a terminal. Piped output
 * stays on one line. Never use this for commands, which users need to copy and paste.
 * @param margin - columns to leave free on the right
 */
export function wrapToTerminal(prefix: string, text: string, margin = 0): string {
  const { isTTY, columns } = process.stdout;
  const indent = ' '.repeat(stripVTControlCharacters(prefix).length);
  const width = columns - indent.length - margin;
  if (!isTTY || width < 20) return prefix + text;
  return prefix + wrapText(text, width).replaceAll('\n', `\n${indent}`);
}
