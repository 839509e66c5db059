import { stripVTControlCharacters } from 'node:util';
import wrapAnsi from 'wrap-ansi';
import { redactSecrets } from '../model/redact.ts';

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

/** Matches the words that introduce a command or a setting, which extends to the end of the line. */
const commandIntroduction = /\b(?:run|rerun|running|resume|use|try|add|with|in lab\.yaml)\b[^:]{0,30}: /;

/**
 * Wraps the long lines of an error or notice between words, if the stream is a terminal. A command is never broken,
 * so that it can be pasted. Nor is a line that is indented by four or more spaces: a command, YAML or a program's
 * output.
 */
export function wrapMessage(
  text: string,
  { isTTY, columns }: Pick<NodeJS.WriteStream, 'isTTY' | 'columns'> = process.stderr,
): string {
  if (!isTTY || columns < 40) return text;
  const fits = (line: string) => stripVTControlCharacters(line).length <= columns;
  function wrapLine(line: string): string {
    const [indent = ''] = /^ */.exec(line) ?? [];
    if (fits(line) || indent.length >= 4) return line;
    const introduction = commandIntroduction.exec(line);
    const end = introduction ? introduction.index + introduction[0].length : line.length;
    const prose = indent + wrapText(line.slice(0, end).trim(), columns - 2).replaceAll('\n', '\n  ');
    const command = line.slice(end);
    if (command === '') return prose;
    return fits(`${prose.split('\n').at(-1) ?? ''} ${command}`) ? `${prose} ${command}` : `${prose}\n    ${command}`;
  }
  return text.split('\n').map(wrapLine).join('\n');
}

/** Prints an error or notice to stderr, after `lab:`. */
export const printMessage = (text: string, stream: NodeJS.WriteStream = process.stderr): void =>
  void stream.write(wrapMessage(`lab: ${text}\n`, stream));
