import { isUtf8 } from 'node:buffer';
import { hash } from 'node:crypto';
import { createTwoFilesPatch, FILE_HEADERS_ONLY } from 'diff';
import { quote } from '../../hosts/quote.ts';
import type { Change, FileChange } from '../../model/change.ts';
import { clean, indented } from '../../model/text.ts';

const showMode = (mode: number) => mode.toString(8).padStart(4, '0');

/** Undefined if the bytes are not text. */
const textOf = (bytes: Uint8Array) => (isUtf8(bytes) && !bytes.includes(0) ? Buffer.from(bytes).toString() : undefined);

/** Hides the values of passwords in XML for Pacemaker. */
function withoutPasswords(text: string): string {
  const secret = /<nvpair\b[^>]*\bname="[^"]*(passw|secret|token)[^"]*"[^>]*>/gi;
  return text.replace(secret, (pair) => pair.replace(/\bvalue="[^"]*"/, 'value="(secret)"'));
}

/** lab shows no diff with more changes than this. The time grows with their square, and a guest can write files that differ everywhere. */
const mostEdits = 2000;

/** The unified diff of a change to a file. Undefined for secrets and for files that are not text. */
export function diffOf({ path, before, after, secret }: FileChange): string | undefined {
  if (secret) return undefined;
  const [old, text] = [before && textOf(before), textOf(after)];
  if (text === undefined || (before && old === undefined)) return undefined;
  const from = before === undefined ? '/dev/null' : path;
  const maxEditLength = old === undefined ? Infinity : mostEdits;
  const options = { context: 3, headerOptions: FILE_HEADERS_ONLY, maxEditLength };
  const diff = createTwoFilesPatch(from, path, old ?? '', text, undefined, undefined, options);
  return withoutPasswords(diff ?? `(no diff, because more than ${mostEdits} lines differ)`);
}

/** A change as `--json` prints it. Of a secret, it contains only the digest. */
export function changeAsJson(change: Change): Record<string, unknown> {
  if (change.is === 'file') {
    const { is, on, path, mode, after, secret } = change;
    return { is, on, path, mode: showMode(mode), sha256: hash('sha256', after), secret, diff: diffOf(change) };
  }
  const shown = ['is', 'argv', 'input', 'why', 'says', 'destroys'];
  const entries = Object.entries(change).filter(([key]) => shown.includes(key));
  return Object.fromEntries(entries.map(([key, value]) => [key, key === 'input' ? withoutPasswords(value) : value]));
}

export function changeAsText(change: Change): string {
  const loss = 'destroys' in change && change.destroys !== undefined ? `\n! destroys ${change.destroys}` : '';
  return clean(changeInWords(change) + loss);
}

function changeInWords(change: Change): string {
  if (change.is === 'file') return fileInWords(change);
  if (change.is !== 'command') return `* ${change.says}`;
  const why = change.why === undefined ? '' : `# ${change.why}\n`;
  const stdin =
    change.input === undefined ? '' : ` <<'EOF'\n${indented(withoutPasswords(change.input).trimEnd(), 4)}\nEOF`;
  return `${why}$ ${quote(change.argv)}${stdin}`;
}

function fileInWords(change: FileChange): string {
  const { on, path, mode, before, after, secret } = change;
  const line = `write ${path}${on ? ` on ${on}` : ''} (mode ${showMode(mode)})`;
  const digest = `sha256 ${hash('sha256', after)}`;
  if (secret) return `${line}: secret, ${digest}`;
  const diff = diffOf(change);
  if (diff === undefined) return `${line}: ${after.length} bytes that are not text, ${digest}`;
  if (before && Buffer.compare(before, after) === 0) return `${line}: its content stays`;
  return `${line}\n${indented(diff.trimEnd(), 2)}`;
}
