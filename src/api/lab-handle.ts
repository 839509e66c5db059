import type { StepEvent } from '../model/event.ts';
import type { Snapshot } from '../model/snapshots.ts';
import type { ShownStep } from '../report/changes.ts';
import type { Examination } from '../context/examination.ts';
import type { BegunFault, FaultOptions } from './fault.ts';
import type { Forward } from './forward.ts';
import type { GuestShell } from './guest-shell.ts';
import type { Notice, Question, ResourceFailed, WhichLab } from '../context/session.ts';
import type { Status } from './status.ts';
import type { UpChoices } from './up.ts';
import type { Wanted } from './wait.ts';
import type { Event } from '../model/event.ts';

/**
 * What lab tells while it works. A run emits `outline`, then `started`, `doing` and `step` for its steps, and at last `summary`.
 * `step` and `summary` are the lines of `lab up --json`. No event contains a secret.
 */
export type LabEvent = Exclude<Event, StepEvent> | ShownStep | Notice | ResourceFailed;

export interface LabOptions extends WhichLab {
  /** Gets each event. It must not throw. */
  readonly onEvent?: (event: LabEvent) => void;
  /**
   * Answers a question of lab. After a no, the call throws `Declined`.
   * Without this function, `destroy` and `snapshots.restore` go on, because the call itself asks for the loss. `up` throws `BadInput`.
   */
  readonly ask?: (question: Question) => boolean | Promise<boolean>;
  /** After this signal, running steps finish, and waits end. All calls then throw `Interrupted`, and a guest's `$` fails. A new `up` resumes the work. */
  readonly signal?: AbortSignal;
}

/** A guest of a lab. */
export interface GuestHandle {
  readonly name: string;
  readonly $: GuestShell;
}

/**
 * A lab. Each call reads lab.yaml and the hosts again, and closes its connections at its end. So there is nothing to
 * close, except a `forward`.
 *
 * Each expected error is a `LabError`, with the `exitCode` of the command line, and often a `hint`:
 * - `BadInput`: lab.yaml or an argument is wrong. Nothing was changed.
 * - `RunFailed`: a step failed.
 * - `Held`: another run has the lock of the lab. `up`, `down`, `destroy`, `move`, `fenceTest` and snapshots take this lock.
 * - `Declined`, `Interrupted`: see `LabOptions`.
 */
export interface LabHandle {
  /** Creates the lab, or what is missing of it. It also ends all faults, and brings fenced guests back. @returns all steps */
  readonly up: (choices?: Pick<UpChoices, 'yes' | 'only' | 'without'>) => Promise<readonly ShownStep[]>;
  /** What `up` would do: each step with its commands and diffs, in the order of the cookbook. It changes nothing. */
  readonly plan: (choices?: Pick<UpChoices, 'only' | 'without'>) => Promise<readonly ShownStep[]>;
  /** Stops the cluster, then the guests. Their disks stay. */
  readonly down: () => Promise<void>;
  /** Deletes everything that lab made for this lab. */
  readonly destroy: () => Promise<void>;
  /** The state of hosts, guests and cluster, as `lab status --json` prints it. */
  readonly status: () => Promise<Status>;
  /** Checks fencing layer by layer. `diagnosis.allHold` is the verdict. With `fix`, lab repairs the cause if it can, and checks again. */
  readonly doctor: (choices?: { readonly fix?: boolean }) => Promise<Examination>;
  /** Has each guest ask the fencing host to do nothing. Nobody is fenced. @throws RunFailed if fencing does not work */
  readonly fenceTest: () => Promise<void>;
  /**
   * Begins a fault of docs/reference/faults.md, and returns at once.
   * @example await lab.fault('cut', 'molly', 'frederick', { oneWay: true, forMs: 90_000 });
   * @throws LabError if the fault did not begin
   */
  readonly fault: (
    name: string,
    ...args: readonly string[] | readonly [...string[], FaultOptions]
  ) => Promise<BegunFault>;
  /** Ends all faults. @returns their descriptions */
  readonly endFaults: () => Promise<readonly string[]>;
  /**
   * Waits for a resource or a fencing. Without either, waits until the cluster is whole: all guests are in it, and no resource has failed.
   * @returns the guests on which the resource runs, or is promoted. Empty without a resource
   * @throws LabError after the timeout. Its message tells what is missing
   */
  readonly waitFor: (wanted?: Wanted) => Promise<readonly string[]>;
  /** Moves a running guest to another host of the lab. */
  readonly move: (guest: string, host: string) => Promise<void>;
  /**
   * Brings a TCP port of the lab to 127.0.0.1, through the host. Node keeps running until you call `close`.
   * @param port 0 chooses a free one
   * @param target `192.168.77.100:80` or `molly:80`
   */
  readonly forward: (port: number, target: string) => Promise<Forward>;
  /** Memory and disks of all guests at one point in time. A name is a letter, then up to 39 letters, digits, `_`, `.` or `-`. */
  readonly snapshots: {
    /** The oldest first. */
    readonly list: () => Promise<readonly Snapshot[]>;
    readonly save: (name: string) => Promise<void>;
    /** Everything that happened since is lost. */
    readonly restore: (name: string) => Promise<void>;
    readonly delete: (name: string) => Promise<void>;
  };
  /** @throws BadInput if lab.yaml has no such guest */
  readonly guest: (name: string) => GuestHandle;
}
