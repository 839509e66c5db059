import type { LabSelector, SelectedLab } from './find-lab.ts';
import { InterruptedError } from '../model/errors.ts';
import type { DryRunFacts, EngineEvent, Progress } from '../model/event.ts';
import { getCookbookHost } from './cookbook.ts';
import type { CommandObserver } from '../hosts/shell-host.ts';
import type { SshPromptHandler } from '../hosts/ssh.ts';
import type { PlaceEntry } from './place.ts';
import { type Advice, type Hint, type SelectionOptions, rootLabCommand, formatHint } from '../model/hint.ts';

/** A yes/no confirmation request. It is raised before the change in question is made. */
export interface Question {
  /**
   * What needs approval:
   * - `destructive-changes`: deleting disks or guests.
   * - `edits`: overwriting manually edited files. Declining fails the run.
   * - `outside-files`: giving the guests files from outside the directory containing lab.yaml, or storing the
   *   sandbox in its `directory` setting.
   * - `call`: an inherently dangerous call, such as restoring a snapshot.
   */
  readonly about: 'destructive-changes' | 'edits' | 'outside-files' | 'call';
  /** Lines to show before the prompt, such as a list or a diff. They never contain secrets. */
  readonly details: readonly string[];
  /** The prompt, such as `This cannot be undone. Continue?` */
  readonly text: string;
  /** The command or file that triggered the question. */
  readonly cause: string;
  /** The CLI option or command that grants approval without prompting. */
  readonly approveWith: Hint;
}

/** An informational message for the user. It may suggest a command to run. */
export interface NoticeEvent {
  readonly event: 'notice';
  readonly message: Hint;
}

/** A resource operation failed during a wait. The message comes from the cluster. */
export interface ResourceFailedEvent {
  readonly event: 'resource-failed';
  readonly message: string;
}

/** Marks the start of a run. It is followed by the engine's events and finally by `run-ended`. */
export interface RunStartedEvent {
  readonly event: 'run-began';
  /** The command that resumes the run after a failure. */
  readonly resume: Advice;
  /** Set for a dry run. */
  readonly dryRun?: DryRunFacts;
  /** Whether to report only steps that change something. Used for repairs and follow-up runs. */
  readonly isBrief: boolean;
}

export type SessionEvent =
  | EngineEvent
  | RunStartedEvent
  | { readonly event: 'run-ended' }
  | NoticeEvent
  | ResourceFailedEvent
  // A question that was skipped because it was approved in advance or this is a dry run.
  | { readonly event: 'unasked'; readonly question: Question };

/** The parts of a session needed to connect to hosts. */
export interface HostAccessOptions extends Pick<LabSelector, 'env'> {
  /** The places to look in, in order. */
  readonly places: readonly PlaceEntry[];
  /** Observes every read and command on a host. */
  readonly observe?: CommandObserver;
  /** Lets ssh prompt for a password. By default it never prompts. */
  readonly terminal?: SshPromptHandler;
}

/**
 * The lab selection and the callbacks for interacting with the user. Every library function takes a session;
 * library code never prints, prompts or handles process signals itself.
 */
export interface Session extends LabSelector, HostAccessOptions {
  /** Receives every event. Only `run-began` and `run-ended` are awaited. A step's changes may contain secrets. */
  readonly onEvent?: (event: SessionEvent) => void | Promise<void>;
  /**
   * Called whenever a wait starts, including in background work.
   * @returns a function to call when the wait finishes
   */
  readonly onWait?: (describe: () => Progress) => () => void;
  /** Answers a confirmation request. Undefined if the session cannot prompt. */
  readonly ask?: (question: Question) => boolean | Promise<boolean>;
  /** Set if the caller handles a `MissingSettingsError` by asking the user, and edits lab.yaml. */
  readonly asksForSettings?: boolean;
  /** Requests a graceful stop: running steps finish, but nothing new starts. */
  readonly signal?: AbortSignal;
  /** Forces a stop by cancelling the running commands. Verification steps still undo their changes. */
  readonly broken?: AbortSignal;
  /** The argv that starts `lab`. It is made available on the PATH of the user's tests and clients. */
  readonly program?: readonly string[];
  /** Set while this process holds the lab's lock for an experiment (hold-lab-lock.ts). */
  readonly heldLock?: {
    /** The tokens of the enclosing experiments, followed by this one's. */
    readonly tokens: readonly string[];
    /** Aborted if the lock is lost, with the error to report. */
    readonly lost: AbortSignal;
  };
}

/** A session whose options have been resolved to a specific lab. */
export interface ResolvedSession extends Session {
  readonly chosen: SelectedLab;
}

export function emitSessionEvent(session: Session, event: SessionEvent): void {
  void session.onEvent?.(event);
}

export function emitNotice(session: Session, message: Hint): void {
  emitSessionEvent(session, { event: 'notice', message });
}

/** Awaits `work`. While nothing else is printed, the user sees `describe` and the elapsed time. */
export const awaitWithProgress = <T>(
  { onWait }: Pick<Session, 'onWait'>,
  describe: () => string,
  work: Promise<T>,
): Promise<T> => work.finally(onWait?.(() => ({ message: describe() })));

/** Returns a copy of the session for background work, which emits no events and cannot prompt. */
export const toQuietSession = <S extends Session>(session: S): S => ({
  ...session,
  onEvent: undefined,
  ask: undefined,
});

/** @throws InterruptedError if the signal is aborted */
export function assertNotInterrupted({ signal }: Pick<Session, 'signal'>): void {
  if (signal?.aborted) throw new InterruptedError('interrupted');
}

/** Converts values to CLI arguments, skipping undefined ones: `--file trixie.yaml --host local`. */
export const toCliArgs = (values: Readonly<Record<string, string | number | undefined>>): readonly string[] =>
  Object.entries(values).flatMap(([name, value]) => (value === undefined ? [] : [`--${name}`, String(value)]));

/** Returns the options with which a suggested command selects the same lab. */
export function getSelectionOptions({ file, name, host, hypervisor, hosts, cookbook }: LabSelector): SelectionOptions {
  if (cookbook) return { cookbook, host: host === getCookbookHost() ? undefined : host };
  return { file, name, host, hypervisor, hosts };
}

/** Returns the current command line as a command to run with sudo. */
export const getSudoRerunCommand = (): Advice => rootLabCommand(...process.argv.slice(2));

/** Formats a hint for text that is stored or reported, with a plain `lab` and the session's selection. */
export const formatSessionHint = (session: LabSelector, hint: Hint): string =>
  formatHint(hint, { selection: getSelectionOptions(session) });
