import type { BasicChange } from './change.ts';
import type { AdoptableObject } from './errors.ts';
import type { HostName } from './host.ts';
import type { Evidence, StepId } from './step.ts';
import type { Hint } from './hint.ts';

/** Identifies a step in an event. */
export interface StepInfo {
  readonly id: StepId;
  readonly chapter: string;
  readonly title: string;
  readonly host: HostName;
}

/** A step as listed in the `outline` event. */
export interface OutlinedStep extends StepInfo {
  /** The step's dependencies. With `--only`, some may not be part of the run. */
  readonly after: readonly StepId[];
}

/** A step's error in serialisable form. */
export interface Failure {
  readonly name: string;
  readonly message: string;
  readonly hint?: Hint;
  readonly detail?: readonly string[];
  /** Set if rerunning the command will keep failing until the user follows the hint. */
  readonly permanent?: true;
  /** Set if a guest must be restarted before the change can be applied. */
  readonly needsRestart?: true;
  /** The conflicting object, if `lab up --adopt all` would take it over. */
  readonly adoptable?: AdoptableObject;
}

/** Emitted when a step finishes. `changes` lists the applied changes or, in a dry run, the planned ones. */
export interface StepEvent extends StepInfo {
  readonly event: 'step';
  /** `met`: up to date. `pending`: the step could not be evaluated yet, or the run ended before it started. */
  readonly verdict: 'met' | 'change' | 'pending' | 'failed';
  readonly changes: readonly BasicChange[];
  readonly ms: number;
  readonly waitsFor?: string;
  readonly failure?: Failure;
  readonly evidence?: Evidence;
}

/** Emitted at the end of a run, with the number of steps per verdict. */
export interface SummaryEvent {
  readonly event: 'summary';
  readonly met: number;
  readonly changed: number;
  /** The number of pending steps. The name is part of the stable `--json` output. */
  readonly later: number;
  readonly failed: number;
}

/** The information that a dry run reports in addition to its steps. */
export interface DryRunFacts {
  readonly guests: readonly {
    readonly name: string;
    readonly address: string;
    readonly memoryMiB: number;
    readonly disk: string;
  }[];
  /** The shared disks, with their paths on the host and their devices in the guests. */
  readonly disks: readonly { readonly path: string; readonly device: string }[];
  /** The maximum size of each sparse file in bytes, by path. Empty for containers, which never write to them. */
  readonly sizes: ReadonlyMap<string, number>;
  /** The lab's state directory on each host. */
  readonly directory: string;
  /** The machine that runs the sandbox, and the sandbox's directory on it. */
  readonly sandbox?: { readonly machine: HostName; readonly directory: string };
  /** The steps that the last run started but did not finish. */
  readonly stoppedAt: readonly StepId[];
}

/** Work in progress, as shown in the progress line or heartbeat. */
export interface Progress {
  readonly message: string;
  /** When the work started, from `performance.now()`. Default: when the wait was registered. */
  readonly startedAt?: number;
  readonly timeoutMs?: number;
}

/** Any event emitted by the engine. */
export type EngineEvent =
  | {
      readonly event: 'outline';
      readonly lab: string;
      /** A human-readable location of the hosts. */
      readonly where: string;
      readonly dryRun: boolean;
      readonly chapters: readonly { id: string; title: string; steps: readonly OutlinedStep[] }[];
    }
  | ({ readonly event: 'started' } & StepInfo)
  /** A progress update from a step, for example during a copy or a wait. */
  | { readonly event: 'progress'; readonly id: StepId; readonly message: string; readonly timeoutMs?: number }
  | StepEvent
  | SummaryEvent;

export type EngineEventListener = (event: EngineEvent) => void;
