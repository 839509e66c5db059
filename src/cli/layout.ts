import { stripVTControlCharacters } from 'node:util';
import { redactSecrets } from '../model/redact.ts';
import { type Hint, type Span, advise, renderHint } from '../model/hint.ts';
import { formatCliHint, getInvocation } from './invocation.ts';

/** Splits a line at the spaces in its prose. Each word keeps the spaces before it. */
function splitIntoWords(line: readonly Span[]): readonly Span[] {
  const words: { text: string; isVerbatim: boolean }[] = [];
  for (const { text, isVerbatim } of line)
    for (const piece of isVerbatim ? [text] : text.split(/(?<! )(?= )/)) {
      const last = words.at(-1);
      if (!last || (!isVerbatim && piece.startsWith(' '))) words.push({ text: piece, isVerbatim });
      else Object.assign(last, { text: last.text + piece, isVerbatim: last.isVerbatim || isVerbatim });
    }
  return words;
}

function wrapLine(line: readonly Span[], columns: number): string {
  const text = line.map((span) => span.text).join('');
  const fits = (candidate: string, width = columns) => stripVTControlCharacters(candidate).length <= width;
  // A line break could separate a secret from what marks it.
  if (fits(text) || text.startsWith('    ') || redactSecrets(text) !== text) return text;
  const lines: string[] = [];
  let current = '';
  for (const word of splitIntoWords(line)) {
    const margin = word.isVerbatim || current.startsWith(' ') ? 0 : 2;
    const isFull = current.startsWith('    ');
    if (current === '' || (!isFull && fits(current + word.text, columns - margin))) current += word.text;
    else {
      lines.push(current);
      current = (word.isVerbatim ? '    ' : '  ') + word.text.trimStart();
    }
  }
  return [...lines, current].join('\n');
}

function splitIntoLines(spans: readonly Span[]): readonly (readonly Span[])[] {
  const lines: Span[][] = [[]];
  for (const span of spans)
    for (const [n, text] of span.text.split('\n').entries()) {
      if (n > 0) lines.push([]);
      if (text !== '') lines.at(-1)?.push({ ...span, text });
    }
  return lines;
}

/**
 * Formats an error or notice, and wraps its long lines between words if the stream is a terminal. A command is never
 * broken, so that it can be pasted. Nor is a line that is indented by four or more spaces: YAML or a program's output.
 */
export function wrapMessage(
  message: Hint,
  { isTTY, columns }: Pick<NodeJS.WriteStream, 'isTTY' | 'columns'> = process.stderr,
): string {
  if (!isTTY || columns < 40) return formatCliHint(message);
  return splitIntoLines(renderHint(message, getInvocation()))
    .map((line) => wrapLine(line, columns))
    .join('\n');
}

/** Prints an error or notice to stderr, after `lab:`. */
export const printMessage = (message: Hint, stream: NodeJS.WriteStream = process.stderr): void =>
  void stream.write(wrapMessage(advise('lab: ', message, '\n'), stream));
