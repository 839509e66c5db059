import type { BasicChange, Change } from './change.ts';
import type { Argv, Host, HostName, CommandResult, HostReader } from './host.ts';
import type { LabError } from './errors.ts';
import type { Hint } from './hint.ts';

export type StepId = string;

/** Read-only access to the hosts, as passed to `Task.plan` and to doctor checks. */
export interface HostReaders {
  /** The host that the step runs on. */
  readonly host: HostReader;
  /** Returns any other host. Its methods throw NotReadyError if that host is not running. */
  readonly on: (name: HostName) => HostReader;
}

/** Runs an arbitrary command on the step's host, isolated so that it cannot change anything (see run-isolated.sh). */
export type IsolatedCommandRunner = (argv: Argv, input: string) => Promise<CommandResult>;

/** How to wait for a step's changes to take effect. */
export interface WaitPolicy {
  /** Set if the effect takes over a second. The first check is then delayed that long to leave the CPUs free. */
  readonly startsSlowly?: true;
  /** The timeout on the reference machine. It is scaled up on slower ones. */
  readonly timeoutMs: number;
  /** How many times the changes may be reapplied if they are still needed. Default: 0. */
  readonly maxRetries?: number;
  /** Set if the changes start a long-running process. The wait fails if it exits with no retries left. */
  readonly mustKeepRunning?: boolean;
  /** A fallback to apply if the changes fail or time out. The wait then starts over. */
  readonly lastResort?: BasicChange;
  /** Advice for the user if a command fails or the wait times out. */
  readonly hint?: Hint;
  /** Returns further advice that depends on the state of the hosts. */
  readonly findWorkaround?: (readers: HostReaders) => Promise<Hint | undefined>;
  /** Returns a reason why waiting is pointless. The wait fails once it has given the same one twice in a row. */
  readonly findPermanentCause?: (readers: HostReaders) => Promise<LabError | undefined>;
  /** Briefly describes the current state, for progress output during the wait. */
  readonly state?: (readers: HostReaders) => Promise<string>;
  /** Returns output that explains a failure, such as the tail of a console log (see src/steps/diagnostics.ts). */
  readonly diagnose?: (readers: HostReaders) => Promise<readonly string[]>;
}

/** Tags a step so that commands other than `lab up` can select it (see recipes/runs/). */
export type StepPurpose =
  // Clears faults injected by `lab fault`.
  | 'faults'
  // Creates the lab's state directory on a host.
  | 'directory'
  // Updates lab's own records, which no other step's outcome depends on.
  | 'bookkeeping'
  | 'network'
  | 'fencing-key'
  | 'fencing-test'
  // Starts a guest.
  | 'boot'
  // Shares mounted directories with a sandbox host, or copies them to a guest.
  | 'shares'
  | 'copies'
  // Reconfigures a cluster to match the current lab.yaml.
  | 'lab-file'
  // Waits for the user's service.
  | 'service';

interface StepMetadata {
  /** An imperative description, such as "Clone the base image for molly". */
  readonly title: string;
  readonly purpose?: StepPurpose;
  /** Set if a failure could be caused by the user's resources or service, in which case `lab check` continues. */
  readonly isResourceFailure?: true;
}

/** An idempotent unit of work: a desired state on a host, and the changes that achieve it. */
export interface Task extends StepMetadata {
  /** Returns the changes still needed, or [] if up to date. The result must depend only on what is read. */
  plan(readers: HostReaders): Promise<readonly Change[]>;
  readonly waitPolicy?: WaitPolicy;
  /**
   * The changes that a dry run shows if `plan` cannot run yet, for example because the guest is stopped. Set this
   * on every task that modifies a guest. Use `placeholderChange` if a change's exact form is not known in advance.
   */
  readonly expectedChanges?: readonly Change[];
  /** Derives more precise changes from the guest's disk, which a dry run shows instead of `expectedChanges`. */
  readonly predictChanges?: (readers: HostReaders) => Promise<readonly Change[]>;
  /**
   * Returns extra changes that a dry run shows after those from `plan`. Use this when they can only be determined
   * by running a user-supplied program. Never called in a real run.
   */
  readonly preview?: (readers: HostReaders, run: IsolatedCommandRunner) => Promise<readonly Change[]>;
  /** Changes that remove or record partial work if the step fails or is interrupted. */
  readonly cleanUp?: readonly Change[];
  /** Steps with the same value run concurrently, because none can finish until the others have started. */
  readonly together?: string;
  /** Set if the effect cannot be observed. The changes are applied once per run and are not rechecked. */
  readonly once?: true;
  /** Set if the changes can invalidate what any other step has read. All later steps are then reassessed. */
  readonly invalidatesPlan?: true;
  /** The hosts that this step starts. */
  readonly provides?: HostName | readonly HostName[];
}

/** The result of a verification. */
export interface Evidence {
  readonly passed: boolean;
  /** The first `lab doctor` layer that failed, such as `shared disk`. */
  readonly layer?: string;
  /** A one-sentence summary of the result. */
  readonly message: string;
  readonly hint?: Hint;
  /**
   * Measurements by name. Names ending in `Ms` are durations in milliseconds.
   * `fenced` is the guest that a fence test powered off or restarted.
   */
  readonly measured?: Readonly<Record<string, number | string>>;
  /** The commands and their output. */
  readonly transcript: readonly string[];
}

/** A test that runs as a step. Most verifications change nothing, but some fence tests really fence a guest. */
export interface Verification extends StepMetadata {
  /** The commands that the verification runs, for display in a dry run. */
  readonly changes: readonly Change[];
  /** Returns a digest of everything the result depends on. The verification is rerun when the digest changes. */
  basis(readers: HostReaders): Promise<string>;
  /** A quick health check. If it returns false, the verification is rerun even if `basis` has not changed. */
  probe?(readers: HostReaders): Promise<boolean>;
  /** @param onProgress - shows what the verification is waiting for */
  run(host: (name: HostName) => Host, readers: HostReaders, onProgress?: (text: string) => void): Promise<Evidence>;
}

/** A task or verification, bound to a host and to its dependencies. Only verifications have `run`. */
export type Step<W extends Task | Verification = Task | Verification> = W & {
  /** `CHAPTER.NAME`, such as `down.stop-molly`. Unique within a lab. */
  readonly id: StepId;
  /** The ID of the chapter that defined the step. An additional host's chapter combines steps from several. */
  readonly recipe?: string;
  readonly on: HostName;
  readonly after: readonly Step[];
};

/** A named phase of a run. */
export interface Chapter {
  /** The cookbook chapter number, 0 to 10, or a name such as `sandbox`. */
  readonly id: string;
  readonly title: string;
  readonly steps: readonly Step[];
}

/** Returns all the chapters' steps, in order. */
export const listChapterSteps = (chapters: readonly Chapter[]): readonly Step[] =>
  chapters.flatMap(({ steps }) => steps);
