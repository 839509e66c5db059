import { hash } from 'node:crypto';
import type { Argv, Host, HostName, LargeContent, CommandResult } from './host.ts';
import { describeCommand } from './sh.ts';
import { type Hint, formatHint } from './hint.ts';

/** A change to a host, represented as data. `--dry-run` prints the same objects that `lab up` executes. */
export type Change = BasicChange | NewFileChange;

/** A change that is applied in a single operation. */
export type BasicChange = FileChange | CommandChange | ActionChange | WaitChange;

interface ChangeTarget {
  /** The host to apply the change to. Default: the step's host. */
  readonly on?: HostName;
  /** The change that this one was expanded from (see engine/expand.ts). */
  readonly partOf?: NewFileChange;
}

/**
 * Describes a command's effect for the dry-run summary. If the effect is neither declared here nor evident from the
 * command, the summary warns that the command may modify existing objects.
 */
interface ChangeEffect {
  /** The new object that the command creates or configures, such as `the bridge br0`. Nothing else is affected. */
  readonly creates?: string;
  /** The packages that the command installs. */
  readonly installs?: readonly string[];
  /** The guest or daemon that the command starts. */
  readonly starts?: string;
  /** The guest or daemon that the command stops. */
  readonly stops?: string;
  /** The approximate disk usage of the result. */
  readonly diskBytes?: number;
  readonly resources?: ResourceEffects;
}

/** The cluster resources that a change removes or interrupts. */
export interface ResourceEffects {
  readonly removed?: readonly string[];
  /** Each resource with its node: `web on molly`. */
  readonly stops?: readonly string[];
  readonly restarts?: readonly string[];
  /** A warning to show if the effects cannot be determined. */
  readonly unknown?: string;
}

/**
 * Creates a managed file or directory. The engine writes it under a temporary name, adds the ownership marker and
 * renames it, so the final path never holds a partial or unmarked file.
 */
export interface NewFileChange extends ChangeTarget {
  readonly is: 'new';
  readonly path: string;
  /** The name of the lab that owns the file. */
  readonly lab: string;
  /** Returns the changes that write the content to the given path. */
  readonly write: (path: string) => readonly Change[];
  /** Set if only root may read the file, even while it is being written. */
  readonly mode?: 0o400 | 0o600;
  readonly isDirectory?: true;
  /** Set if the file replaces one created by the same lab. */
  readonly replaces?: true;
  readonly destroys?: string;
}

interface MayBeUserCommand {
  /** Set if the change runs the user's own commands, which are never repeated within a run. */
  readonly isUserCommand?: true;
}

interface MayBeGenerated {
  /** Set if only lab's own lines change, in a text without an ownership marker. Only `--full` shows the diff. */
  readonly isGenerated?: true;
}

interface WithNotice {
  /** A message to repeat at the end of the run, because the change may surprise the user. */
  readonly notice?: Hint;
}

/** Writes a file atomically. The plan shows a diff, or only a digest if the file is secret. */
export interface FileChange extends WithNotice, ChangeTarget, MayBeGenerated {
  readonly is: 'file';
  readonly path: string;
  readonly mode: number;
  /** The current content. Undefined if the file does not exist or its content is not known yet. */
  readonly before?: Uint8Array;
  readonly after: Uint8Array;
  /** The original, if this file is an edited copy. A dry run shows only the differences. */
  readonly from?: { readonly path: string; readonly text: string };
  /** The new content, if it is not held in memory. In that case `after` is empty and the plan shows no diff. */
  readonly large?: LargeContent;
  readonly secret?: true;
  /** Set if the write need not be atomic, because nothing uses the file yet and the next run would replace it. */
  readonly isStaged?: boolean;
  /** What the change destroys. Setting this makes the change require approval. */
  readonly destroys?: string;
  /** Set if the file has been edited since lab wrote it. Overwriting it requires approval. */
  readonly manualEdit?: ManuallyEditedFile;
}

/** A manually edited file and its backup, formatted for messages: `molly:/etc/hosts`. */
export interface ManuallyEditedFile {
  readonly file: string;
  readonly backup: string;
}

/** Runs a command. A non-zero exit code fails the step. */
export interface CommandChange extends WithNotice, ChangeTarget, ChangeEffect, MayBeUserCommand, MayBeGenerated {
  readonly is: 'command';
  readonly argv: Argv;
  /** Text for stdin. It appears in the plan. */
  readonly input?: string;
  /**
   * The text that `input` replaces, such as a domain's XML. A dry run shows only the differences.
   * Empty if the command replaces a secret.
   */
  readonly before?: string;
  /** For a predicted command, the condition under which it will run: `the disk is empty`. */
  readonly onlyIf?: string;
  /** An alternative to `input` that is not shown in the plan. `why` must describe its content. */
  readonly stream?: LargeContent['stream'];
  /** The command's purpose, if that is not obvious from the command itself. */
  readonly why?: string;
  /** What the command destroys. Setting this makes the command require approval. */
  readonly destroys?: string;
  /** Extracts the cause of a failure from the command's output. */
  readonly explain?: (result: CommandResult) => Hint | undefined;
  /** Returns a handler that turns lines of output into progress reports. */
  readonly progress?: (reportProgress: (text: string) => void) => (line: string) => void;
  /** Default: 10 minutes, or less for starting a systemd unit (engine/apply.ts). */
  readonly timeoutMs?: number;
  /** Set if the command is known to hang at times, so that a timeout is worth a retry (engine/retry-policy.ts). */
  readonly retryAfterTimeout?: true;
  /** See `CommandOptions`. */
  readonly gracePeriodMs?: number;
  /** See `CommandOptions`. */
  readonly leavesNoProcess?: true;
  readonly supervise?: CommandSupervisor;
}

/**
 * Observes the host before and after a command, and has the last word on whether the command succeeded.
 * @param run - runs the command, and throws if it fails. Must be called exactly once.
 */
export type CommandSupervisor = (
  run: () => Promise<void>,
  reportProgress: (text: string) => void,
  signal?: AbortSignal,
) => Promise<void>;

/** Runs arbitrary code. Use this only if the change cannot be expressed as a file or a command. */
interface ActionChange extends ChangeTarget, ChangeEffect, MayBeUserCommand {
  readonly is: 'act';
  readonly message: string;
  readonly destroys?: string;
  /**
   * Set on a step's first change if it waits for something that decides what the step must do. The engine then plans
   * the step again, so the changes that follow are only a prediction.
   */
  readonly isBarrier?: true;
  /** @param signal - aborted when the run is interrupted. An action that only waits must then throw its reason. */
  act(host: Host, reportProgress: (text: string) => void, signal?: AbortSignal): Promise<void>;
}

/** Waits for something that happens on its own, such as a guest booting. Not counted by LAB_INTERRUPT. */
export interface WaitChange extends WithNotice {
  readonly is: 'wait';
  readonly message: string;
  /** The unmet condition, such as "molly has not booted". Included in the timeout error. */
  readonly problem: string;
  /** Set if the step is a check that could not run (see `skipNotice`). */
  readonly isSkipped?: true;
}

/** Returns a change that keeps a step waiting for as long as it reports `problem`. */
export function wait(problem: string, message = `wait: ${problem}`): WaitChange {
  return { is: 'wait', message, problem };
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Returns a change that only informs the user. A step that returns nothing but notices is up to date. */
export const noticeChange = (notice: Hint): WaitChange => ({ ...wait('', formatHint(notice)), notice });

/** Whether a change only informs the user. It is never pending. */
export const isNotice = (change: Change): boolean => change.is === 'wait' && change.notice !== undefined;

/** Returns the notice for a check that cannot run. Its step is shown as skipped instead of up to date. */
export const skipNotice = (reason: string): WaitChange => ({ ...noticeChange(reason), isSkipped: true });

/**
 * Returns a no-op that describes a change in a dry run, when the exact file or command depends on something that
 * does not exist yet. `Task.plan` returns the real change when the step runs.
 */
export const placeholderChange = (message: string, effect?: ChangeEffect): BasicChange => ({
  is: 'act',
  message,
  act: () => Promise.resolve(),
  ...effect,
});

/** Returns copies of the changes that target the given host instead of the step's host. */
export const assignChangesToHost = (on: HostName, changes: readonly Change[]): readonly Change[] =>
  changes.map((change) => (change.is === 'wait' ? change : { ...change, on }));

/** Returns a change that writes a file. Pass the current content as `before` to get a diff against it. */
export function file(path: string, mode: number, content: string | Uint8Array, before?: Uint8Array): FileChange {
  const after = typeof content === 'string' ? encoder.encode(content) : content;
  return { is: 'file', path, mode, before, after };
}

/** Returns the hex SHA-256 digest of a file's new content. */
export const getNewContentDigest = ({ after, large }: FileChange): string => large?.digest() ?? hash('sha256', after);

/** Decodes UTF-8 bytes, passing undefined through. */
export function decodeText(bytes: Uint8Array): string;
export function decodeText(bytes: Uint8Array | undefined): string | undefined;
export function decodeText(bytes: Uint8Array | undefined): string | undefined {
  return bytes && decoder.decode(bytes);
}

/** Returns a change that runs a command. */
export function command(argv: Argv, options: Omit<CommandChange, 'is' | 'argv'> = {}): CommandChange {
  return { is: 'command', argv, ...options };
}

/**
 * Builds a command from a template: $`cp ${from} ${to}`. No shell is involved, so values are never word-split.
 * An array expands to multiple arguments.
 */
export function $(texts: TemplateStringsArray, ...values: readonly (string | number | readonly string[])[]) {
  const remaining = values.map((value) => (typeof value === 'number' ? String(value) : value));
  const next = () => remaining.shift() ?? '';
  // NUL is a safe placeholder for values because it cannot appear in a command.
  const words = texts.join('\0').split(/\s+/);
  const [program = '', ...args] = words.flatMap((word) =>
    word === '\0' ? next() : word.replaceAll('\0', () => String(next())),
  );
  return command([program, ...args]);
}

/** Describes a change in one line. */
export function describeChange(change: Change): string {
  if (change.is === 'new') return `create ${change.path}`;
  if (change.is === 'file') return `write ${change.path}`;
  if (change.is === 'act' || change.is === 'wait') return change.message;
  return change.why ?? describeCommand(change.argv);
}

/** Whether a change runs the user's own commands. */
export const isUserCommand = (change: Change): boolean => 'isUserCommand' in change && change.isUserCommand === true;

/** Returns a description of each object that the changes would destroy. */
export function describeDestructiveChanges(changes: readonly Change[]): readonly string[] {
  return changes.flatMap((change) => ('destroys' in change && change.destroys ? [change.destroys] : []));
}

/** Returns the changes that would overwrite a manually edited file. */
export function findManualEditOverwrites(
  changes: readonly Change[],
): readonly (FileChange & { readonly manualEdit: ManuallyEditedFile })[] {
  return changes.flatMap((change) =>
    change.is === 'file' && change.manualEdit !== undefined ? [{ ...change, manualEdit: change.manualEdit }] : [],
  );
}

/** Returns a string that identifies a change. Changes with the same fingerprint have the same effect. */
export function getChangeFingerprint(change: Change): string {
  if (change.is === 'new') return change.write(change.path).map(getChangeFingerprint).join('\n');
  if (change.is === 'file')
    return `${change.path} ${change.mode} ${change.large?.digest() ?? decodeText(change.after)}`;
  return change.is === 'act' || change.is === 'wait' ? change.message : JSON.stringify([change.argv, change.input]);
}
