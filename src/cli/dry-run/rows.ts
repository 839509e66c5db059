import { basename } from 'node:path/posix';
import { diffLines } from 'diff';
import { isXmlText } from '../../formats/domain-definition.ts';
import { quoteArgv } from '../../model/quote.ts';
import { type CommandChange, file, type FileChange, decodeText } from '../../model/change.ts';
import type { HostName } from '../../model/host.ts';
import { describeCommand } from '../../model/sh.ts';
import { escapeControlCharacters, pluralize } from '../../util/text.ts';
import { formatFileDiff } from '../../formats/change-output.ts';
import { isAlwaysShown, isGeneratedEdit, type DisplayedChange } from './plan.ts';
import { wrapText } from '../wrap-text.ts';

/** The width of the host column on the left. */
export const hostColumnWidth = 13;

/** Returns the width of the dry-run output, in columns: 100, or less in a narrower terminal. */
export function getPlanWidth(): number {
  const { isTTY, columns } = process.stdout;
  return isTTY && columns > 0 ? Math.max(40, Math.min(100, columns)) : 100;
}

const getContentWidth = () => getPlanWidth() - hostColumnWidth;

/** The lines for one change or a group of new files. Unindented lines start with a symbol such as `+` or `$`. */
export interface PlanRow {
  readonly on: HostName;
  readonly lines: readonly string[];
  readonly isAlwaysShown?: boolean;
}

/** Word-wraps `text` after `prefix`, with a hanging indent. */
export function wrapWithPrefix(prefix: string, text: string, width = getContentWidth()): readonly string[] {
  const lines = wrapText(escapeControlCharacters(text), width - prefix.length, { hard: true }).split('\n');
  return lines.map((line, n) => (n === 0 ? prefix : ' '.repeat(prefix.length)) + line);
}

/** Word-wraps `text` to the full output width. */
export const wrapParagraph = (text: string): readonly string[] => wrapWithPrefix('', text, getPlanWidth());

/** Like `wrapWithPrefix`, but truncates to one line if the text would need more than two. */
function wrapOrTruncate(prefix: string, text: string): readonly string[] {
  const lines = wrapWithPrefix(prefix, text);
  return lines.length <= 2 ? lines : [`${wrapWithPrefix(prefix, text, getContentWidth() - 2)[0] ?? ''} …`];
}

/** Returns the symbol of a file that needs no more than its name: a new one, or one that lab generates. */
function findListSymbol(change: DisplayedChange): string | undefined {
  if (change.is !== 'file') return undefined;
  if (isGeneratedEdit(change)) return '~ ';
  return !change.from && !isAlwaysShown(change) ? '+ ' : undefined;
}

/** Builds the rows for a step's changes. On each host, new files share a row, and so do generated ones. */
export function buildChangeRows(changes: readonly DisplayedChange[]): readonly PlanRow[] {
  const files = changes.filter((change) => change.is === 'file');
  return changes.flatMap((change): PlanRow | [] => {
    const { on } = change;
    const symbol = findListSymbol(change);
    const similar = files.filter((other) => other.on === on && findListSymbol(other) === symbol);
    if (symbol !== undefined && similar.length > 1)
      return change === similar[0] ? { on, lines: wrapWithPrefix(symbol, formatFileList(similar)) } : [];
    return {
      on,
      lines: [...formatChangeLines(change), ...formatDestructiveWarning(change)],
      isAlwaysShown: isAlwaysShown(change),
    };
  });
}

/** Lists the files by path, or by basename if there are many. */
function formatFileList(files: readonly FileChange[]): string {
  const paths = files.map(({ path }) => path);
  return paths.length <= 4
    ? paths.join(', ')
    : `${paths.length} files: ${paths.map((path) => basename(path)).join(', ')}`;
}

function formatChangeLines(change: DisplayedChange): readonly string[] {
  if (change.is === 'file') return formatFileLines(change);
  const wrap = isAlwaysShown(change) ? wrapWithPrefix : wrapOrTruncate;
  if (change.is !== 'command') return wrap('* ', change.message);
  const { input = '', before } = change;
  const diff =
    before === undefined || isGeneratedEdit(change) ? [] : formatDiffLines(file('', 0, input, Buffer.from(before)));
  return [...formatCommandLines(change, wrap), ...diff];
}

/** Formats a command, with its purpose if there is room. A script or long command is replaced by its purpose. */
function formatCommandLines(change: CommandChange, wrap: typeof wrapOrTruncate): readonly string[] {
  const { argv, why, before } = change;
  const text = formatCommandText(change);
  const fits = (line: string) => !/\n|sh -c /.test(line) && line.length <= getContentWidth() - 2;
  if (why === undefined) return wrap('$ ', argv.some((word) => word.includes('\n')) ? describeCommand(argv) : text);
  if (!fits(text)) return wrap('* ', why);
  // Omit the purpose if the diff or the command already conveys it.
  if (before !== undefined || why.startsWith(argv[0])) return wrap('$ ', text);
  if (fits(`${text}  # ${why}`)) return wrap('$ ', `${text}  # ${why}`);
  return [...wrap('$ ', text), ...(isAlwaysShown(change) ? wrap('  # ', why) : [])];
}

const formatLineCount = (text: string) => pluralize(text.trimEnd().split('\n').length, 'line');

const formatCommandText = ({ argv, input, onlyIf }: CommandChange) =>
  [quoteArgv(argv), input && `(stdin: ${formatLineCount(input)})`, onlyIf && `# only if ${onlyIf}`]
    .filter(Boolean)
    .join('  ');

function formatDestructiveWarning(change: DisplayedChange): readonly string[] {
  if (change.is === 'wait' || change.destroys === undefined) return [];
  const [first = '', ...details] = change.destroys.split('\n');
  return [...wrapWithPrefix('! ', `destroys ${first}`), ...details.map(escapeControlCharacters)];
}

function formatFileLines(change: FileChange): readonly string[] {
  const { path, before, after, from, secret, large } = change;
  if (isGeneratedEdit(change)) return wrapWithPrefix('~ ', path);
  if (before !== undefined) return [...wrapWithPrefix('~ ', path), ...formatDiffLines(change)];
  if (from)
    return [
      ...wrapWithPrefix('+ ', `${path}: a copy of ${basename(from.path)}, with`),
      ...formatAddedLines(from.text, decodeText(after)),
    ];
  if (secret || large || after.includes(0)) return wrapWithPrefix('+ ', path);
  // Summarise a systemd unit by its command, or by its description if the command is long.
  const text = decodeText(after);
  const about = /^ExecStart=(.{1,40})$/m.exec(text) ?? /^Description=(.+)/m.exec(text);
  return wrapWithPrefix('+ ', about ? `${path}: ${about[1] ?? ''}` : `${path} (${formatLineCount(text)})`);
}

/** Indents a line of a diff. In a terminal, a long line is folded, and each part repeats its `+` or `-`. */
function foldDiffLine(line: string): readonly string[] {
  if (!process.stdout.isTTY) return [`  ${line}`];
  const parts = wrapText(line.slice(1), getContentWidth() - 3, { hard: true, trim: false }).split('\n');
  return parts.map((part) => `  ${line.charAt(0)}${part}`);
}

/** Formats a unified diff without its header. */
function formatDiffLines(change: FileChange): readonly string[] {
  const diff = formatFileDiff(change);
  if (diff === undefined) return ['  (diff not shown: secret, large or binary file)'];
  const lines = diff.trimEnd().replace(/^--- .*\n\+\+\+ .*\n?/, '');
  return lines === ''
    ? [`  (content unchanged; new mode ${change.mode.toString(8)})`]
    : escapeControlCharacters(lines).split('\n').flatMap(foldDiffLine);
}

/** Formats the lines that a copy adds to its original, excluding comments. */
function formatAddedLines(original: string, copy: string): readonly string[] {
  const added = diffLines(original, copy).flatMap(({ added, value }) => (added ? value.trimEnd().split('\n') : []));
  const lines = added.map((line) => line.trim()).filter((line) => !/^(#|<!--|$)/.test(line));
  if (!isXmlText(copy)) return lines.flatMap((line) => wrapWithPrefix('    ', line));
  // A disk takes seven lines of XML, but only the one with its path is informative.
  const significant = lines.filter((line) => /^<(name|uuid|memory|vcpu|source|mac)\b/.test(line));
  const more = lines.length - significant.length;
  // Non-breaking spaces keep each element on one line.
  const text = [...significant, ...(more > 0 ? [`(+${more} lines)`] : [])].map((element) =>
    element.replaceAll(' ', '\u00a0'),
  );
  return wrapWithPrefix('    ', text.join(' ')).map((line) => line.replaceAll('\u00a0', ' '));
}
