import type { TestEnvironment } from '../programs/test-environment.ts';
import { LabError } from '../../model/errors.ts';
import type { RunningClients } from '../clients/start-clients.ts';
import type { ClientConfig } from '../clients/client-options.ts';
import type { TestOutputLine, ReportContents } from '../report/data.ts';
import type { Recording } from './recording.ts';
import type { Hint } from '../../model/hint.ts';

/** Anything that `runExperiment` records and writes a report about. */
export interface Experiment {
  /** The report name, as in `lab-report/NAME/report.html`. */
  readonly name: string;
  /** The command line that reruns the experiment. */
  readonly command?: string;
  readonly seed?: number;
  /**
   * Exercises the cluster.
   * @throws LabError if the cluster does not react as expected, which fails the experiment
   */
  readonly scenario: (runner: ExperimentRunner) => Promise<void>;
  /** If set, the experiment gets no page of its own, and its timeline becomes part of this runner's report. */
  readonly parent?: ExperimentRunner;
  /** Explains what an interrupted scenario may leave behind and how to repair it. */
  readonly interruptHint?: Hint;
  /** Receives each line that the scenario logs, and its time in milliseconds since the experiment started. */
  readonly onLine?: (text: string, ms: number) => void;
  /** Set if the experiment neither passes nor fails. */
  readonly isRecordOnly?: true;
}

/** The interface through which a scenario logs its activity, starts clients and reports its verdicts. */
export interface ExperimentRunner extends Pick<Recording, 'began' | 'directory' | 'events' | 'loggedEvents'> {
  /** The scenario appends to these lists. */
  readonly report: ReportContents;
  /** The scenario must stop when this signal aborts. */
  readonly signal?: AbortSignal;
  /**
   * Logs scenario activity to the report.
   * @param at - in epoch milliseconds; defaults to now
   */
  readonly log: (text: string, at?: number) => void;
  /** Logs an action that lab takes to repair the cluster after a fault. */
  readonly logRepair: (text: string) => void;
  /**
   * Writes the report in its current state.
   * @param isLive - whether the page should reload automatically
   */
  readonly writeReport: (isLive?: true) => void;
  /** Fails the experiment without ending it. */
  readonly addFailure: (message: string) => void;
  /** Reports a finding that does not fail the experiment. */
  readonly addWarning: (message: string) => void;
  /** See `startCpuPressureMeter` in observer/cpu-pressure.ts. */
  readonly startCpuPressureMeter: () => Promise<() => Promise<number | undefined>>;
  /** Returns the environment that the user's programs need to reach the guests. It lasts until the scenario ends. */
  readonly environment: () => Promise<TestEnvironment>;
  /**
   * Starts clients, whose requests appear in the report. They run until they are stopped or the scenario ends.
   * @throws LabError if their first request fails
   */
  readonly startClients: (choices: ClientConfig) => Promise<RunningClients>;
}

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
  /** One message per failure, starting with `error`. Empty if the experiment passed. */
  readonly failures: readonly string[];
  readonly warnings: readonly string[];
  /** The error that ended the scenario, if any. */
  readonly error?: string;
  /** The lines that the scenario logged. For `lab test`, these are the test's stdout and stderr. */
  readonly output: readonly TestOutputLine[];
  /** One message per resource action that failed during the experiment. */
  readonly failedActions: readonly string[];
  /** The duration, excluding the time spent writing the report. */
  readonly ms: number;
  /** The path of report.html. */
  readonly report: string;
}
