import type { FileChange } from '../model/change.ts';
import type { EngineEventListener } from '../model/event.ts';
import type { HostPool } from '../model/host.ts';
import type { Chapter, Evidence, Step, Verification } from '../model/step.ts';
import type { InjectedInterruption } from './apply.ts';
import type { Journal } from './journal.ts';
import type { FutureHostSimulator } from './plan.ts';
import type { EvidenceStore } from './readers.ts';
import type { StallOptions } from './stalls.ts';
import type { Hint } from '../model/hint.ts';

/** The inputs to a run or a dry run. */
export interface EngineOptions {
  readonly lab: string;
  /** The hosts' location, for messages (see `formatLabLocation` in src/labs/host-location.ts). */
  readonly where: string;
  readonly chapters: readonly Chapter[];
  /** The steps in `chapters` plus any dependencies excluded by `--only`. A dry run plans all of them. */
  readonly allSteps?: readonly Step[];
  readonly hosts: HostPool;
  readonly journal: Journal;
  /** Looks up earlier verification results. Verifications without a result are rerun. */
  readonly evidenceStore: EvidenceStore;
  readonly emit: EngineEventListener;
  /** Shows a message that outlasts the progress display, such as the reason for repeating a command. */
  readonly notify?: (message: string) => void;
  /** Returns the timeout multiplier: how many times slower this machine is than the reference machine. */
  readonly timeoutScale: () => Promise<number>;
  /** The minimum polling interval during a wait, in milliseconds. Default: 50. */
  readonly pause?: number;
  readonly interruption?: InjectedInterruption;
  /** Once aborted, no new step starts, and the run throws the signal's reason, which is a LabError. */
  readonly signal?: AbortSignal;
  /** Once aborted, a running verification stops early, though it still cleans up. */
  readonly broken?: AbortSignal;
  readonly simulateHost?: FutureHostSimulator;
  /** If omitted, a stalled wait continues until it times out. */
  readonly stalls?: StallOptions;
  /** Adds the root cause to a failed verification's evidence, if it can be determined. */
  readonly explain?: (verification: Step<Verification>, evidence: Evidence) => Promise<Evidence>;
  /** Returns an additional hint for a failed step, if the cause may lie outside it. */
  readonly explainFailure?: (step: Step) => Promise<Hint | undefined>;
  /** Asks whether to overwrite manually edited files, before the first event is emitted. Default: no. */
  readonly approveOverwrite?: (edited: readonly FileChange[]) => Promise<boolean>;
  /** Asks the user to approve the plan's destructive changes, and throws if they decline. Omit if preapproved. */
  readonly approveDestructive?: (destructiveChanges: readonly string[]) => Promise<void>;
  /** Approves all destructive changes, even those that were not in the plan. */
  readonly yes?: boolean;
}
