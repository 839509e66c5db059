import { LabError } from '../../model/errors.ts';
import type { LoggedClusterEvent, TimedClusterEvent } from '../history/events.ts';
import type { RunningClients } from '../clients/start-clients.ts';
import type { ClientConfig } from '../clients/client-options.ts';
import type { AgentAction } from '../history/actions.ts';
import type { ReportData, TestOutputLine, TimedVerdict } from '../report/data.ts';
import type { ClientOperation } from '../history/requests.ts';

/**
 * A scenario that disrupts a cluster, plus the checkers that evaluate the outcome. Every experiment is run by
 * `runExperiment` and produces the same kind of report.
 */
export interface Experiment {
  /** The report name, as in `lab-report/NAME/report.html`. */
  readonly name: string;
  /** The command line that reruns the experiment. */
  readonly command?: string;
  readonly seed?: number;
  /** The user's programs that write and read during the scenario. */
  readonly clients?: ClientConfig;
  /**
   * Exercises the cluster.
   * @throws LabError if the cluster does not react as expected, which fails the experiment
   */
  readonly scenario: (runner: ExperimentRunner) => Promise<void>;
  /** If set, the experiment gets no page of its own, and its timeline becomes part of this runner's report. */
  readonly parent?: Pick<ExperimentRunner, 'addTimeline'>;
  /** Explains what an interrupted scenario may leave behind and how to repair it. */
  readonly interruptHint?: string;
  /** Undefined for a record-only experiment, which neither passes nor fails. */
  readonly checkers?: readonly HistoryChecker[];
}

/** The interface through which a scenario logs its activity, starts clients and runs checkers. */
export interface ExperimentRunner {
  /** When the recording started, in epoch milliseconds. */
  readonly began: number;
  /** The report directory. */
  readonly directory: string;
  /** The scenario must stop when this signal aborts. */
  readonly signal?: AbortSignal;
  /**
   * Logs scenario activity to the report.
   * @param at - in epoch milliseconds; defaults to now
   */
  readonly log: (text: string, at?: number) => void;
  /** Logs an action that lab takes to repair the cluster after a fault. */
  readonly logRepair: (text: string) => void;
  /** Records an agent call that was not made by the cluster. Times are in epoch milliseconds. */
  readonly recordAction: (action: AgentAction) => void;
  /** Records a verdict in the report. Times are in epoch milliseconds. */
  readonly recordVerdict: (judged: TimedVerdict) => void;
  /** Adds a remark below the report's verdicts. */
  readonly addNote: (text: string) => void;
  /** Returns the guest and resource state changes so far. */
  readonly events: () => readonly TimedClusterEvent[];
  /** Like `events`, but includes what each guest logged, even if it repeats or contradicts another. */
  readonly loggedEvents: () => readonly LoggedClusterEvent[];
  /** Includes a worker cluster's recording in the report. */
  readonly addTimeline: (data: ReportData) => void;
  /**
   * Writes the report in its current state.
   * @param isLive - whether the page should reload automatically
   */
  readonly writeReport: (isLive?: true) => void;
  /**
   * Runs the checkers immediately, for example before the cluster is repaired.
   * @returns the first violation
   */
  readonly runCheckers: () => Promise<string | undefined>;
  /** Returns whether a checker has found a violation. */
  readonly hasFailed: () => boolean;
  /**
   * Starts clients for part of the scenario. The caller must check their history and stop them.
   * @throws LabError if their first request fails
   */
  readonly startClients: (choices: ClientConfig) => Promise<RunningClients>;
}

/**
 * Checks an invariant that must hold in any scenario. It runs after the scenario, even if the scenario failed.
 * @param operations - all client requests so far, ending with a read
 * @returns one message per violation
 */
export type HistoryChecker = (operations: readonly ClientOperation[]) => readonly string[];

/** The cluster or the service running on it did not react as expected. */
export class AnomalyError extends LabError {
  readonly layer: string | undefined;
  constructor(layer: string | undefined, message: string) {
    super(message);
    this.layer = layer;
  }
}

/** The outcome of `runExperiment`. */
export interface ExperimentResult {
  /** One message per violation. Empty if the experiment passed. */
  readonly violations: readonly string[];
  /** The lines that the scenario logged. For `lab test`, these are the test's stdout and stderr. */
  readonly output: readonly TestOutputLine[];
  /** One message per resource action that failed during the experiment. */
  readonly failedActions: readonly string[];
  /** A one-sentence summary of the client requests. Undefined if there were no clients. */
  readonly clientSummary?: string;
  /** The duration, excluding the time spent writing the report. */
  readonly ms: number;
  /** The path of report.html. */
  readonly report: string;
}
