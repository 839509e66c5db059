import type { Observer } from '../hosts/shell-host.ts';
import type { Terminal } from '../hosts/ssh.ts';
import { Interrupted } from '../model/errors.ts';
import type { Event } from '../model/event.ts';
import type { Examination } from './examination.ts';

/** The options that choose a lab. LAB_FILE, LAB_NAME, LAB_HOST and LAB_HYPERVISOR are the defaults of the first four. */
export interface WhichLab {
  /** The path of lab.yaml. Default: lab.yaml in the current directory, or in the nearest one above it. Without one, the lab has two guests, molly and frederick. */
  readonly file?: string;
  /** The name of a lab that exists, instead of `file`. */
  readonly name?: string;
  /**
   * Where the guests run: `sandbox`, `local`, `ssh://[user@]host[:port]`, `qemu:///system`,
   * `qemu+ssh://[user@]host[:port]/system` or `simulated:DIR`. It replaces `host` of lab.yaml. lab remembers it until the lab is destroyed.
   */
  readonly host?: string;
  /** What runs the guests: `kvm`, `xen` or `container`. It replaces `hypervisor` of lab.yaml. */
  readonly hypervisor?: string;
  /** How many hosts lab makes on one machine, from 1 to 16. */
  readonly hosts?: number;
  /** Domains and files that lab takes over, although it did not make them. `all` takes whatever is there. */
  readonly adopt?: readonly string[];
  /** Default: `process.env`. XDG_STATE_HOME names the directory of the lab's files. */
  readonly env?: NodeJS.ProcessEnv;
}

/** The lab that the options mean (find-lab.ts). */
export interface ChosenLab {
  /** The path of lab.yaml. Undefined for the default lab. With `--name`, the file may be gone. */
  readonly file?: string;
  /** The text of lab.yaml. */
  readonly source: string;
  /** Whether `source` is the copy in the note, because the file no longer describes this lab. */
  readonly isCopy?: boolean;
  /** The value of `--host`, from this command or from the `lab up` that made the lab. */
  readonly host?: string;
  /** The hypervisor of the last `lab up`. */
  readonly madeWith?: string;
}

/** The options as the user gave them, and the lab that they mean, if lab has found it already. */
export interface Choice extends WhichLab {
  readonly chosen?: ChosenLab;
}

/** A question whose answer is yes or no. lab has changed nothing that the question is about. */
export interface Question {
  /**
   * - `losses`: lab would delete disks or guests.
   * - `edits`: lab would overwrite files that somebody edited. After a no, the run fails.
   * - `outside-files`: lab.yaml gives the guests files from outside its directory.
   * - `call`: the call itself is dangerous, such as the restore of a snapshot.
   */
  readonly about: 'losses' | 'edits' | 'outside-files' | 'call';
  /** The lines to show before the question, such as a list or a diff. They contain no secret. */
  readonly details: readonly string[];
  /** `Lose all of that, for good?` */
  readonly text: string;
  /** The command or the file that causes the question. */
  readonly cause: string;
  /** The option or the command with which a user of the command line agrees beforehand. */
  readonly beforehand: string;
}

/** Something that the user should know. It may contain a command to type. */
export interface Notice {
  readonly event: 'notice';
  readonly says: string;
}

/** An operation of a resource failed while lab waited. The text comes from the cluster. */
export interface ResourceFailed {
  readonly event: 'resource-failed';
  readonly says: string;
}

/** A run begins. The events of the engine follow, and `run-ended` is the last one. */
export interface RunBegan {
  readonly event: 'run-began';
  /** The command that resumes the run after a failure: `lab up --file x.yaml`. */
  readonly resume: string;
  readonly dryRun: boolean;
  /** Whether only the steps that change something matter. For repairs, and for a run that continues another one. */
  readonly isBrief: boolean;
}

export type SessionEvent =
  | Event
  | RunBegan
  | { readonly event: 'run-ended' }
  | Notice
  | ResourceFailed
  // lab does not ask this question, because the user has agreed beforehand, or because the run is dry.
  | { readonly event: 'unasked'; readonly question: Question }
  | ({ readonly event: 'examined' } & Examination);

/** A lab, and the way to its user. Each function of the library gets one. Nothing below it prints, asks or handles signals. */
export interface Session extends Choice {
  /** Whether `file` and `host` come from `--cookbook`. Commands in hints then name that option. */
  readonly cookbook?: boolean;
  /** Gets each event. lab waits for the result only after `run-ended`. The changes of a step may contain secrets. */
  readonly onEvent?: (event: SessionEvent) => void | Promise<void>;
  /** Answers a question. Undefined if nobody can. */
  readonly ask?: (question: Question) => boolean | Promise<boolean>;
  /** After this signal, running steps finish, and nothing new begins. */
  readonly signal?: AbortSignal;
  /** After this signal, lab also kills the commands of running steps. Trials still undo their changes. */
  readonly broken?: AbortSignal;
  /** Sees each read and each command on a host. */
  readonly observe?: Observer;
  /** The command that starts the program `lab`. Tests and clients of the user find it in their PATH. */
  readonly program?: readonly string[];
  /** Lets ssh ask for a password. Default: ssh never asks. */
  readonly terminal?: Terminal;
}

export function emit(session: Session, event: SessionEvent): void {
  void session.onEvent?.(event);
}

export function notify(session: Session, says: string): void {
  emit(session, { event: 'notice', says });
}

/** The same session for work in the background: it emits nothing, and nobody answers its questions. */
export const quietly = (session: Session): Session => ({ ...session, onEvent: undefined, ask: undefined });

/** @throws Interrupted if the signal is aborted */
export function assertGoesOn({ signal }: Pick<Session, 'signal'>): void {
  if (signal?.aborted) throw new Interrupted('interrupted');
}
