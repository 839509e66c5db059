import { hash } from 'node:crypto';
import type { Argv, Host, HostName, LargeContent, Ran } from './host.ts';
import { sayCommand } from './sh.ts';

/** A change that lab has to make, as data. `--dry-run` prints the same objects that `lab up` executes. */
export type Change = FileChange | CommandChange | ActChange | Wait;

interface Placeable {
  /** The host that the change is for. Default: the host of the step. */
  readonly on?: HostName;
}

interface Told {
  /** A sentence that lab prints at the end of the run too, because the user may not expect this change. */
  readonly tells?: string;
}

/** Writes a file atomically. The plan shows the change as a diff. Of a secret, it shows only the digest. */
export interface FileChange extends Told, Placeable {
  readonly is: 'file';
  readonly path: string;
  readonly mode: number;
  /** The present content of the file. Undefined if the file does not exist, or if lab does not know the content yet. */
  readonly before?: Uint8Array;
  readonly after: Uint8Array;
  /** The new content if lab does not keep it in memory. `after` is then empty, and the plan shows no diff. */
  readonly large?: LargeContent;
  readonly secret?: true;
  /** What the change destroys. lab asks before it makes such a change. */
  readonly destroys?: string;
  /** Set if somebody edited the file after lab wrote it. lab then asks before it overwrites the file. */
  readonly byHand?: EditedFile;
}

/** A file that somebody edited, and the backup of that version, as messages name them: `molly:/etc/hosts`. */
export interface EditedFile {
  readonly file: string;
  readonly backup: string;
}

/** Runs a command. The step fails if the exit code is not 0. */
export interface CommandChange extends Told, Placeable {
  readonly is: 'command';
  readonly argv: Argv;
  /** The input for stdin. It must not be a secret, because the plan shows it. */
  readonly input?: string;
  /** An input that the plan does not show, instead of `input`. `why` must tell what it contains. */
  readonly stream?: LargeContent['stream'];
  /** The purpose of the command. Set if the command itself does not show it. */
  readonly why?: string;
  /** What the command destroys. lab asks before it runs such a command. */
  readonly destroys?: string;
  /** Finds the reason for a failure in the output of the command. */
  readonly explain?: (ran: Ran) => string | undefined;
  /** In milliseconds. Default: 10 minutes. */
  readonly timeoutMs?: number;
  /** Run the command a second time if it exceeds its timeout. */
  readonly retryAfterTimeout?: true;
}

/** Runs code. Use this only if neither a file nor a command can make the change. */
interface ActChange extends Placeable {
  readonly is: 'act';
  readonly says: string;
  readonly destroys?: string;
  /** @param says reports progress */
  act(host: Host, says: (text: string) => void): Promise<void>;
}

/**
 * Something that happens by itself, such as the boot of a guest. lab only waits for it. LAB_INTERRUPT does not count it
 * as a change.
 */
export interface Wait extends Told {
  readonly is: 'wait';
  readonly says: string;
  /** What is wrong as long as lab waits: "molly has not booted". The error message after a timeout contains it. */
  readonly problem: string;
}

export function wait(problem: string, says = `wait: ${problem}`): Wait {
  return { is: 'wait', says, problem };
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Tells the user a fact that lab does not change. A step that returns only notes is up to date. */
export const note = (tells: string): Wait => ({ ...wait('', tells), tells });

/**
 * Describes a change for the dry run, if its exact file or command depends on something that does not exist yet.
 * It does nothing, because `missing` returns the real change when the step runs.
 */
export const described = (says: string): Change => ({ is: 'act', says, act: () => Promise.resolve() });

/** The same changes, for another host than that of their step. */
export const madeOn = (on: HostName, changes: readonly Change[]): readonly Change[] =>
  changes.map((change) => (change.is === 'wait' ? change : { ...change, on }));

export function file(path: string, mode: number, content: string | Uint8Array, before?: Uint8Array): FileChange {
  const after = typeof content === 'string' ? encoder.encode(content) : content;
  return { is: 'file', path, mode, before, after };
}

/** The sha256 of the new content of a file, in hexadecimal. */
export const digestAfter = ({ after, large }: FileChange): string => large?.digest() ?? hash('sha256', after);

export function textOf(bytes: Uint8Array): string;
export function textOf(bytes: Uint8Array | undefined): string | undefined;
export function textOf(bytes: Uint8Array | undefined): string | undefined {
  return bytes && decoder.decode(bytes);
}

export function command(argv: Argv, more: Omit<CommandChange, 'is' | 'argv'> = {}): CommandChange {
  return { is: 'command', argv, ...more };
}

/** Describes a change in one line. */
export function sayChange(change: Change): string {
  if (change.is === 'file') return `write ${change.path}`;
  if (change.is === 'act' || change.is === 'wait') return change.says;
  return change.why ?? sayCommand(change.argv);
}

/** What changes would destroy, in words. */
export function lossesOf(changes: readonly Change[]): readonly string[] {
  return changes.flatMap((change) => ('destroys' in change && change.destroys ? [change.destroys] : []));
}

/** The changes that would overwrite a file that somebody edited. */
export function editedFiles(changes: readonly Change[]): readonly (FileChange & { readonly byHand: EditedFile })[] {
  return changes.flatMap((change) =>
    change.is === 'file' && change.byHand !== undefined ? [{ ...change, byHand: change.byHand }] : [],
  );
}

/** A text that identifies a change. Two changes with the same text do the same thing. */
export function showable(change: Change): string {
  if (change.is === 'file') return `${change.path} ${change.mode} ${change.large?.digest() ?? textOf(change.after)}`;
  return change.is === 'act' || change.is === 'wait' ? change.says : JSON.stringify([change.argv, change.input]);
}
