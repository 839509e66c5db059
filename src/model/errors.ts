import type { CommandStopper } from './host.ts';
import { describeCommand } from './sh.ts';
import { truncateText } from './excerpt.ts';
import {
  type Formatted,
  type Hint,
  advise,
  formatHint,
  formatHints,
  joinHints,
  labRestart,
  otherLabCommand,
  verbatim,
  type Invocation,
} from './hint.ts';

/** A location in a text file. Lines and columns are 1-based. */
export interface SourceLocation {
  readonly file: string;
  readonly line?: number;
  readonly column?: number;
}

/** Converts a character offset to a line and column. */
export function getLocationAtOffset(text: string, offset: number, file: string): SourceLocation {
  const before = text.slice(0, offset).split('\n');
  return { file, line: before.length, column: (before.at(-1) ?? '').length + 1 };
}

/** Formats a location as `lab.yaml:3:5`, omitting unknown parts. */
export function formatLocation({ file, line, column }: SourceLocation): string {
  return [file, line, line === undefined ? undefined : column].filter((part) => part !== undefined).join(':');
}

/** An expected failure. Any other error is a bug in lab. */
export class LabError extends Error {
  /** `lab --help` lists the exit codes. */
  readonly exitCode: number = 1;
  /** What to do about the error. */
  hint: string | undefined;
  #advice: Hint | undefined;
  constructor(message: string, hint?: Hint) {
    super(message);
    this.name = new.target.name;
    this.setHint(hint);
  }

  /** Replaces the hint, or formats its commands for another invocation. */
  setHint(hint: Hint | undefined, invocation?: Invocation): this {
    this.hint = hint && formatHint(hint, invocation);
    this.#advice = hint;
    return this;
  }

  /** The hint, with its commands not yet formatted. */
  get advice(): Hint | undefined {
    return this.#advice;
  }

  /** Returns the message followed by its hints. */
  explain(): Hint {
    return withHint(this.message, this.advice);
  }
}

/** Returns the message of any thrown value. */
export const getErrorMessage = (error: unknown): string => (error instanceof Error ? error.message : String(error));

const withHint = (message: string, hint?: Hint): Hint => (hint ? advise(message, '\n  ', hint) : message);

/** One problem in the user's input, with its location. */
export interface Diagnostic {
  readonly place: SourceLocation;
  readonly message: string;
  readonly hint?: Hint;
}

/** The limit on diagnostics per message. Any more would scroll the first ones off the screen. */
export const maxDiagnostics = 50;

/** The input is invalid. Nothing has been changed. */
export class InvalidInputError extends LabError {
  override readonly exitCode = 2;
  readonly diagnostics: readonly Formatted<Diagnostic>[];
  readonly #explanation: Hint;
  /** @param count - the total number of diagnostics, if the list has been truncated */
  constructor(diagnostics: readonly Diagnostic[], count = diagnostics.length) {
    const shown = diagnostics.slice(0, maxDiagnostics).toSorted(compareByLocation);
    const more = count - shown.length;
    const all =
      more === 0 ? shown : [...shown, { place: { file: shown[0]?.place.file ?? '' }, message: `and ${more} more` }];
    const explanation = joinHints(all.map(explainDiagnostic), '\n');
    super(formatHint(explanation));
    this.diagnostics = formatHints(all);
    this.#explanation = explanation;
  }

  override explain(): Hint {
    return this.#explanation;
  }
}

const explainDiagnostic = ({ place, message, hint }: Diagnostic) =>
  withHint(`${formatLocation(place)}: ${message}`, hint);

const compareByLocation = ({ place: a }: Diagnostic, { place: b }: Diagnostic) =>
  (a.line ?? 0) - (b.line ?? 0) || (a.column ?? 0) - (b.column ?? 0);

/**
 * Creates an `InvalidInputError` with a single diagnostic.
 * @param where - the offending option, argument or file
 */
export const invalidInput = (where: string, message: string, hint?: Hint): InvalidInputError =>
  new InvalidInputError([{ place: { file: where }, message, hint }]);

/** Something cannot be read yet. `waitsFor` is the stopped host or unfinished step that it depends on. */
export class NotReadyError extends LabError {
  readonly waitsFor: string;
  constructor(waitsFor: string, message = `${waitsFor} is not ready yet`, hint?: Hint) {
    super(message, hint);
    this.waitsFor = waitsFor;
  }
}

/** Ends every error which reports that a machine cannot run a lab. The simulator needs only Node. */
export const simulationHint = advise('to try a simulated lab instead, run: ', otherLabCommand('up', '--cookbook'));

/** A machine lacks something that a sandbox needs. */
export class UnsuitableMachineError extends LabError {
  constructor(message: string, hint: Hint) {
    super(message, advise(hint, '\n  ', simulationHint));
  }
}

/** lab refuses to change an existing object, such as an image that is in use. */
export class RefusedError extends LabError {}

/** A change cannot be applied while the guest is running. */
export class RestartRequiredError extends RefusedError {}

/** A file is missing, incomplete or has the wrong size. No step repairs it, so the run does not start. */
export class UnusableFileError extends RefusedError {}

/** A conflicting object that no lab created, and that `--adopt all` would take over. */
export interface AdoptableObject {
  /** A description for use in a list: `a domain molly`. */
  readonly what: string;
  /** The `--adopt` arguments that add this object to those of the current run. */
  readonly adopt: readonly string[];
  /** How to avoid the conflict by editing lab.yaml. */
  readonly instead: string;
}

/** The lab conflicts with an object that it did not create. */
export class UnmanagedObjectError extends RefusedError {
  readonly adoptable: AdoptableObject | undefined;
  constructor(message: string, hint?: Hint, adoptable?: AdoptableObject) {
    super(message, hint);
    this.adoptable = adoptable;
  }
}

/**
 * The lab conflicts with an object owned by another lab. This suppresses any other `UnmanagedObjectError`, since
 * those have the same cause.
 */
export class OwnedByOtherLabError extends UnmanagedObjectError {}

/** Messages truncate commands to this length, because some contain an entire script. */
const maxCommandLength = 200;

/** Shortens a command for use in a message. `lab up --dry-run` and `--debug` show it in full. */
export function truncateCommand(command: string): string {
  const [line = '', ...more] = command.split('\n');
  return truncateText(more.length > 0 ? `${line} …` : line, maxCommandLength);
}

/** A command that did not succeed. */
interface CommandFailure {
  readonly host: string;
  /** Either the command or a single string describing it. */
  readonly argv: readonly string[];
  readonly stderr: string;
  readonly hint?: Hint;
}

/** Formats a command followed by its last lines of output. */
function formatCommandFailure({ argv, stderr }: CommandFailure): string {
  const lastLines = stderr.trimEnd().split('\n').slice(-8).join('\n    ');
  return truncateCommand(describeCommand(argv)) + (lastLines ? `\n    ${lastLines}` : '');
}

/** A command is known to have ended, and did not succeed. */
export class CommandFailedError extends LabError {
  readonly host: string;
  /** The exit code. Undefined if the command timed out or was killed, or if its report was lost. */
  readonly code: number | undefined;
  readonly stderr: string;
  /** @param summary - the start of the message */
  constructor(
    failure: CommandFailure & { readonly code?: number },
    summary = `command failed on ${failure.host} with exit code ${failure.code ?? 'unknown'}`,
  ) {
    super(`${summary}: ${formatCommandFailure(failure)}`, failure.hint);
    this.host = failure.host;
    this.code = failure.code;
    this.stderr = failure.stderr;
  }
}

/** A command was stopped because it exceeded its timeout. */
export class CommandTimeoutError extends CommandFailedError {
  readonly timeoutMs: number;
  constructor(failure: CommandFailure, timeoutMs: number) {
    super(failure, `command timed out on ${failure.host} after ${Math.round(timeoutMs / 1000)} s`);
    this.timeoutMs = timeoutMs;
  }
}

/** A command was killed by a signal that lab did not send. */
export class CommandKilledError extends CommandFailedError {
  constructor(failure: CommandFailure, signal: string) {
    super(failure, `command was killed on ${failure.host} by ${signal}`);
  }
}

/** A step's changes were applied but did not take effect before the timeout. */
export class StepTimeoutError extends LabError {}

/** The connection to a host failed or was lost. */
export class UnreachableError extends LabError {
  readonly host: string;
  constructor(host: string, reason: string, hint?: Hint) {
    super(`cannot reach ${host}: ${reason}`, hint);
    this.host = host;
  }
}

/**
 * The SSH server allows no more sessions on the shared connection, and ssh cannot open another without prompting.
 * The hint does not mention MaxSessions, because sshd before OpenSSH 5.1 refuses to start with that setting.
 */
export class SessionLimitError extends UnreachableError {
  constructor(host: string) {
    super(
      host,
      'the SSH server allows too few sessions per connection',
      'run one lab command at a time, or log in to the host with an SSH key (see ssh-copy-id), ' +
        'so that lab can open more connections',
    );
  }
}

/** A command started, but its host never reported that it ended. */
export class CommandLostError extends UnreachableError {
  /**
   * Reconnects and stops the command if it is still running.
   * @returns the error to report instead if the command is now known to have ended
   */
  readonly stop: (timeoutMs: number) => Promise<CommandFailedError | undefined>;
  constructor(failure: CommandFailure, reason: string, stop: CommandStopper) {
    const { host } = failure;
    super(host, reason, `before you continue, check that the command has ended on ${host}`);
    this.message = `command may still be running on ${host} (${reason}): ${formatCommandFailure(failure)}`;
    const ended = new CommandFailedError(failure, `command ended on ${host} with an unknown result (${reason})`);
    this.stop = async (timeoutMs) => ((await stop(timeoutMs)) ? ended : undefined);
  }
}

/** A host accepted the connection, but a read on it never finished. */
export class CommandHungError extends UnreachableError {}

/** Returns the result of `read`, or undefined if the host is unreachable or not running yet. */
export async function readIfReachable<T>(read: () => Promise<T>): Promise<T | undefined> {
  try {
    return await read();
  } catch (error) {
    if (error instanceof NotReadyError || error instanceof UnreachableError) return undefined;
    throw error;
  }
}

/** A file on a reachable host cannot be read. Not an `UnreachableError`, because waiting would not help. */
export class FileReadError extends LabError {
  constructor(
    host: string,
    path: string,
    reason: string,
    hint: Hint = advise(
      'lab requires root access on hosts; to check the permissions, run: ',
      verbatim(`ls -ld ${path}`),
    ),
  ) {
    super(`cannot read ${path} on ${host}: ${reason}`, hint);
  }
}

/** A host's SSH key does not match the known one. Not an `UnreachableError`, because waiting would not help. */
export class HostKeyMismatchError extends LabError {}

/** A guest's SSH host key is not the one that lab gave it. lab can still stop the guest, and then restore the key. */
export class GuestHostKeyError extends UnreachableError {
  constructor(guest: string) {
    super(
      guest,
      'its SSH host key has changed, or another machine is using its address',
      advise('to restart the guests with their original keys, run: ', labRestart),
    );
  }
}

/** One or more steps failed. The message lists them, repeating what the run's events have already reported. */
export class RunFailedError extends LabError {
  /** 2 if the steps rejected the user's input before anything was changed. */
  override exitCode = 1;
  failedStepIds: readonly string[] = [];
  /** Whether a guest must be restarted before a change can be applied. */
  needsRestart = false;
  /** Whether a step for the user's resources or service has failed. */
  isResourceFailure = false;
  /** Whether the run was refused before changing anything, in which case logs would add nothing to the message. */
  isRefusal = false;
  /** The error messages, without step titles or IDs. */
  reason = this.message;
  /** Output that explains the failures, such as the tail of a log. */
  detail: readonly string[] = [];
}

/** Formats an error with its details, hints and causes, for a file that is read without the terminal output. */
export function formatErrorWithCauses(error: unknown): string {
  if (!(error instanceof LabError)) return getErrorMessage(error);
  const detail = error instanceof RunFailedError ? error.detail : [];
  const cause = error.cause === undefined ? [] : [formatErrorWithCauses(error.cause)];
  return formatHint(withHint([error.message, ...detail, ...cause].join('\n'), error.hint));
}

/** Whether an error is an expected failure, as opposed to a bug or a cancellation by the user. */
export const isExpectedFailure = (error: unknown): error is LabError =>
  error instanceof LabError && !(error instanceof InterruptedError || error instanceof DeclinedError);

/** The cluster failed to start, so the test did not run. See `cause` for the reason. */
export class ClusterStartError extends LabError {
  override readonly exitCode = 3;
}

/** Another run holds the lab's lock. */
export class LockHeldError extends LabError {
  override readonly exitCode = 4;
}

/** The user declined a prompt. Nothing has been changed. */
export class DeclinedError extends LabError {
  override readonly exitCode = 0;
}

/** The user pressed Ctrl-C, or lab received SIGTERM. The next `lab up` resumes the work. */
export class InterruptedError extends LabError {
  override readonly exitCode = 130;
}
