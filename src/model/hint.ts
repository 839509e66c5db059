import { quoteArgv } from './quote.ts';

/*
 * A hint is prose plus commands. A `lab` command is carried as its arguments, because only the place where the hint is
 * shown knows how the user starts lab and which lab they have selected. `renderHint` adds both.
 */

/** The command-line options that select a lab. */
export interface SelectionOptions {
  readonly cookbook?: boolean;
  readonly file?: string;
  readonly name?: string;
  readonly host?: string;
  readonly hypervisor?: string;
  readonly hosts?: number;
}

/** How the user has started lab. */
export interface Invocation {
  readonly selection?: SelectionOptions;
  /** What to type for `lab`, such as `npx lab`. */
  readonly program?: string;
  /** What to type for `sudo lab`. */
  readonly rootProgram?: string;
}

interface LabCommand {
  readonly args: readonly string[];
  /** Replaces some of the user's selection options, or all of them. */
  readonly selection?: SelectionOptions | 'none';
  readonly asRoot?: boolean;
}

/** A piece of a rendered hint. */
export interface Span {
  readonly text: string;
  /** Whether the user may paste the text, so that it must not be wrapped. */
  readonly isVerbatim: boolean;
}

type Part = Span | LabCommand;

/** A hint with commands in it. As a string or in JSON, it has a plain `lab` and no selection. */
export class Advice {
  // Private, so that logging an error cannot show a secret that has been redacted from its text.
  readonly #parts: readonly Part[];

  constructor(parts: readonly Part[]) {
    this.#parts = parts;
  }

  get parts(): readonly Part[] {
    return this.#parts;
  }

  toString(): string {
    return formatHint(this);
  }

  toJSON(): string {
    return formatHint(this);
  }
}

/** What the user can do about a problem. A string is all prose. */
export type Hint = string | Advice;

export const isHint = (value: unknown): value is Hint => typeof value === 'string' || value instanceof Advice;

const getParts = (hint: Hint): readonly Part[] =>
  typeof hint === 'string' ? [{ text: hint, isVerbatim: false }] : hint.parts;

/** Concatenates prose and commands: `advise('to start it, run: ', labCommand('up'))`. */
export const advise = (...hints: readonly Hint[]): Advice => new Advice(hints.flatMap(getParts));

/** Returns an empty string for no hints, so that the result counts as no hint. */
export const joinHints = (hints: readonly Hint[], separator: string): Hint =>
  hints.length === 0 ? '' : advise(...hints.flatMap((hint, n) => (n === 0 ? [hint] : [separator, hint])));

/** Like `joinHints`, but skips the missing hints. Returns undefined if none is left. */
export function joinOptionalHints(hints: readonly (Hint | undefined)[], separator: string): Hint | undefined {
  const present = hints.flatMap((hint) => hint ?? []);
  if (present.length === 0) return undefined;
  return present.every((hint) => typeof hint === 'string') ? present.join(separator) : joinHints(present, separator);
}

/** Leaves out the hints that read like an earlier one. */
export const uniqueHints = (hints: readonly Hint[]): readonly Hint[] => [
  ...new Map(hints.map((hint) => [formatHint(hint), hint])).values(),
];

/** Marks what the user is meant to paste, such as another program's command line or a line of YAML. */
export const verbatim = (...hints: readonly Hint[]): Advice =>
  new Advice(hints.flatMap(getParts).map((part) => ('text' in part ? { ...part, isVerbatim: true } : part)));

/** A `lab` command for the selected lab. A selection option among its arguments replaces the user's. */
export const labCommand = (...args: readonly string[]): Advice => new Advice([{ args }]);

/** Like `labCommand`, but replaces some of the user's selection options. Undefined removes one. */
export const labCommandWith = (selection: SelectionOptions, ...args: readonly string[]): Advice =>
  new Advice([{ args, selection }]);

/** A `lab` command that is about another lab, or about none. */
export const otherLabCommand = (...args: readonly string[]): Advice => new Advice([{ args, selection: 'none' }]);

/** Like `otherLabCommand`, but run with sudo(8). */
export const rootLabCommand = (...args: readonly string[]): Advice =>
  new Advice([{ args, selection: 'none', asRoot: true }]);

/** Runs a command in a guest. Several words reach the guest as they are, whereas a single one is a shell command. */
export const labSsh = (guest: string, ...words: readonly string[]): Advice => labCommand('ssh', guest, '--', ...words);

/** Runs each command only if the one before it has succeeded. */
export const chainCommands = (...commands: readonly Hint[]): Advice => verbatim(joinHints(commands, ' && '));

export const labUp = labCommand('up');
export const labUpAdopting = (names: readonly string[] = [], ...args: readonly string[]): Advice =>
  labCommand('up', ...names.flatMap((name) => ['--adopt', name]), ...args);
export const labRestart = chainCommands(labCommand('down'), labUp);

/** Transforms a hint's text, but not its `lab` commands. */
export const mapHintText = (hint: Hint, transform: (text: string) => string): Advice =>
  new Advice(getParts(hint).map((part) => ('text' in part ? { ...part, text: transform(part.text) } : part)));

/** Indents every line of a hint but the first. */
export const indentHint = (hint: Hint, columns: number): Advice =>
  mapHintText(hint, (text) => text.replaceAll('\n', `\n${' '.repeat(columns)}`));

/** Lists the options that make a command act on the selected lab. */
function listSelectionArgs(words: readonly string[], selection: SelectionOptions): readonly string[] {
  const { cookbook, hosts, ...values } = selection;
  const has = (option: string) => words.includes(`--${option}`);
  // The cookbook's lab is the one on the selected host, and has a fixed name and hypervisor.
  const isCookbook = cookbook && !['host', 'name', 'hypervisor'].some(has);
  // Only `lab up` accepts `--hosts`.
  const options = { ...values, hosts: words[0] === 'up' ? hosts : undefined };
  const args = Object.entries(options).flatMap(([option, value]) =>
    value === undefined || has(option) ? [] : [`--${option}`, String(value)],
  );
  return isCookbook ? ['--cookbook', ...args] : args;
}

function formatLabCommand({ args, selection, asRoot }: LabCommand, invocation: Invocation): string {
  const { program = 'lab', rootProgram = 'sudo lab' } = invocation;
  const end = args.includes('--') ? args.indexOf('--') : args.length;
  const own = args.slice(0, end);
  const options = selection === 'none' ? [] : listSelectionArgs(own, { ...invocation.selection, ...selection });
  return `${asRoot ? rootProgram : program} ${quoteArgv([...own, ...options, ...args.slice(end)])}`.trimEnd();
}

/** Completes a hint's `lab` commands with the program's name and the lab's selection. */
export const renderHint = (hint: Hint, invocation: Invocation = {}): readonly Span[] =>
  getParts(hint).map((part) =>
    'text' in part ? part : { text: formatLabCommand(part, invocation), isVerbatim: true },
  );

/** Like `renderHint`, for text that is not going to be wrapped. */
export const formatHint = (hint: Hint, invocation?: Invocation): string =>
  renderHint(hint, invocation)
    .map(({ text }) => text)
    .join('');

/** `T` with strings in place of its hints. */
export type Formatted<T> = T extends Advice
  ? string
  : T extends (...args: never) => unknown
    ? T
    : T extends object
      ? { [Key in keyof T]: Formatted<T[Key]> }
      : T;

/** Formats the hints in arrays and plain objects, for JSON or for a program that uses the library. */
export function formatHints<T>(data: T, invocation?: Invocation): Formatted<T> {
  function format(value: unknown): unknown {
    if (value instanceof Advice) return formatHint(value, invocation);
    if (Array.isArray(value)) return value.map(format);
    if (!isPlainObject(value)) return value;
    return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, format(item)]));
  }
  return format(data) as Formatted<T>;
}

export const isPlainObject = (data: unknown): data is Record<string, unknown> =>
  typeof data === 'object' && data !== null && Object.getPrototypeOf(data) === Object.prototype;
