import { isUtf8 } from 'node:buffer';
import { createTwoFilesPatch, FILE_HEADERS_ONLY } from 'diff';
import { quoteArgv } from '../model/quote.ts';
import { type BasicChange, getNewContentDigest, type FileChange } from '../model/change.ts';
import { escapeControlCharacters, indentLines } from '../util/text.ts';
import type { Failure, StepEvent } from '../model/event.ts';

const formatMode = (mode: number) => mode.toString(8).padStart(4, '0');

/** Returns undefined for binary data. */
const decodeIfText = (bytes: Uint8Array) =>
  isUtf8(bytes) && !bytes.includes(0) ? Buffer.from(bytes).toString() : undefined;

/**
 * Larger diffs are omitted. Diffing is quadratic in the number of edits, and a guest can write files that differ on
 * every line.
 */
const maxDiffEdits = 2000;

/** Formats a file change as a unified diff. Returns undefined for secret, large or binary files. */
export function formatFileDiff({ path, before, after, secret, large }: FileChange): string | undefined {
  if (secret || large) return undefined;
  const old = before && decodeIfText(before);
  const text = decodeIfText(after);
  if (text === undefined || (before && old === undefined)) return undefined;
  const from = before === undefined ? '/dev/null' : path;
  const maxEditLength = old === undefined ? Infinity : maxDiffEdits;
  const options = { context: 3, headerOptions: FILE_HEADERS_ONLY, maxEditLength };
  const diff = createTwoFilesPatch(from, path, old ?? '', text, undefined, undefined, options);
  return diff ?? `(diff omitted: more than ${maxDiffEdits} lines differ)`;
}

/** A change as printed by `--json`. For a secret file, only the digest is included. */
export interface ChangeRecord {
  /** `file` writes `path`, and `command` runs `argv`. `act` and `wait` are described by `message`. */
  readonly is: BasicChange['is'];
  /** The host that the change applies to, if it differs from the step's host. */
  readonly on?: string;
  readonly path?: string;
  /** In octal: `0644`. */
  readonly mode?: string;
  /** The digest of the new content, in hexadecimal. */
  readonly sha256?: string;
  readonly secret?: true;
  /** A unified diff. Undefined for secret, large or binary files. */
  readonly diff?: string;
  readonly argv?: readonly string[];
  /** The command's stdin. */
  readonly input?: string;
  readonly why?: string;
  readonly message?: string;
  /** What the change destroys. */
  readonly destroys?: string;
}

/** A finished step as printed by `--json`. */
export interface StepRecord extends Omit<StepEvent, 'verdict' | 'changes' | 'failure'> {
  /** `later` is the name that the stable `--json` output has for a pending step. */
  readonly verdict: 'met' | 'change' | 'later' | 'failed';
  readonly changes: readonly ChangeRecord[];
  readonly error?: Failure;
}

export const toStepRecord = ({ failure, changes, ...step }: StepEvent): StepRecord => ({
  ...step,
  verdict: step.verdict === 'pending' ? 'later' : step.verdict,
  changes: changes.map(toChangeRecord),
  error: failure,
});

export function toChangeRecord(change: BasicChange): ChangeRecord {
  if (change.is === 'file') {
    const { is, on, path, mode, secret, destroys } = change;
    const sha256 = getNewContentDigest(change);
    return { is, on, path, mode: formatMode(mode), sha256, secret, diff: formatFileDiff(change), destroys };
  }
  if (change.is === 'wait') return { is: change.is, message: change.message };
  if (change.is === 'act') return { is: change.is, on: change.on, message: change.message, destroys: change.destroys };
  const { is, on, argv, input, why, destroys } = change;
  return { is, on, argv, input, why, destroys };
}

export function formatChange(change: BasicChange): string {
  const warning = 'destroys' in change && change.destroys !== undefined ? `\n! destroys ${change.destroys}` : '';
  return escapeControlCharacters(formatChangeBody(change) + warning);
}

function formatChangeBody(change: BasicChange): string {
  if (change.is === 'file') return formatFileChange(change);
  if (change.is !== 'command') return `* ${change.message}`;
  const why = change.why === undefined ? '' : `# ${change.why}\n`;
  const stdin = change.input === undefined ? '' : ` <<'EOF'\n${indentLines(change.input.trimEnd(), 4)}\nEOF`;
  return `${why}${change.on ?? ''}$ ${quoteArgv(change.argv)}${stdin}`;
}

function formatFileChange(change: FileChange): string {
  const { on, path, mode, before, after, secret, large } = change;
  const line = `write ${path}${on ? ` on ${on}` : ''} (mode ${formatMode(mode)})`;
  const digest = `sha256 ${getNewContentDigest(change)}`;
  if (secret) return `${line}: secret, ${digest}`;
  if (large) return `${line}: ${large.length} bytes, ${digest}`;
  const diff = formatFileDiff(change);
  if (diff === undefined) return `${line}: ${after.length} bytes of binary data, ${digest}`;
  if (before && Buffer.compare(before, after) === 0) return `${line}: content unchanged`;
  return `${line}\n${indentLines(diff.trimEnd(), 2)}`;
}
