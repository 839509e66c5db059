import { join } from 'node:path';
import { assertNotInterrupted } from '../../context/session.ts';
import { InterruptedError, LabError } from '../../model/errors.ts';
import type { AgentAction } from '../history/actions.ts';
import type { ReportData, TimedVerdict, TestOutputLine } from '../report/data.ts';
import type { RunningClients } from '../clients/start-clients.ts';
import { mergeClientActivity } from '../report/client-activity.ts';
import { startUserClients } from '../clients/user-clients.ts';
import {
  AnomalyError,
  type HistoryChecker,
  type Experiment,
  type ExperimentRunner,
  type ExperimentResult,
} from './experiment.ts';
import type { Recording } from './recording.ts';
import type { TestEnvironment } from '../programs/test-environment.ts';
import { describeClusterEvent } from '../history/events.ts';
import type { ClientOperation } from '../history/requests.ts';

/** The cluster on which an experiment runs. */
export interface Testbed {
  /** Starts recording the cluster for the named report. */
  readonly record: (name: string) => Promise<Recording>;
  /** Returns the environment that the user's programs need to reach the guests. */
  readonly environment: () => Promise<TestEnvironment>;
  readonly signal?: AbortSignal;
}

/**
 * Runs an experiment: starts the recording and the clients, runs the scenario and the checkers, and writes the
 * report.
 * @throws InterruptedError, InvalidInputError, LockHeldError or DeclinedError. The report is still written, but has
 *   no verdict.
 */
export async function runExperiment(testbed: Testbed, experiment: Experiment): Promise<ExperimentResult> {
  const { name, command, seed, checkers } = experiment;
  const recording = await testbed.record(name);
  const { began, directory } = recording;
  const report = join(directory, 'report.html');
  const { logged, methods } = createActivityLog();
  const findings = new Findings(checkers ?? []);
  // `lab check` starts a separate client run for each cluster scenario.
  const runs: RunningClients[] = [];
  let clients: RunningClients | undefined;
  const getOutcome = () => ({
    ...logged,
    command,
    seed,
    wrong: findings.violations,
    clients: mergeClientActivity(runs, began),
  });
  const runner: ExperimentRunner = {
    began,
    directory,
    signal: testbed.signal,
    ...methods,
    events: recording.events,
    loggedEvents: recording.loggedEvents,
    writeReport: (isLive) => recording.draw({ ...getOutcome(), isLive }),
    runCheckers: async () => findings.runCheckers((await clients?.readAll()) ?? []),
    hasFailed: () => findings.violations.length > 0,
    async startClients(config) {
      const history = join(directory, runs.length === 0 ? 'history.jsonl' : `history-${runs.length + 1}.jsonl`);
      const run = await startUserClients(config, await testbed.environment(), history, testbed.signal);
      runs.push(run);
      return run;
    },
  };

  let passed: boolean | undefined;
  let ms: number;
  try {
    const isReady = await findings.attempt(async () => {
      clients = experiment.clients && (await runner.startClients(experiment.clients));
    });
    if (isReady) await findings.attempt(() => experiment.scenario(runner));
    await clients?.halt();
    const operations = (await clients?.readAll()) ?? [];
    assertNotInterrupted(testbed);
    if (isReady) findings.runCheckers(operations);
    passed = checkers && findings.violations.length === 0;
  } catch (error) {
    if (!(error instanceof InterruptedError)) throw error;
    throw addInterruptHint(error, experiment, report);
  } finally {
    for (const run of runs) await run.halt();
    ms = Date.now() - began;
    await recording.end({ ...getOutcome(), passed }, experiment.parent?.addTimeline);
  }
  const failedActions = describeFailedActions(recording);
  const { output } = logged;
  return { violations: findings.violations, output, failedActions, clientSummary: clients?.summary(), ms, report };
}

/** Returns the lists that a scenario fills for its report, and the runner's methods that fill them. */
function createActivityLog() {
  const output: TestOutputLine[] = [];
  const actions: AgentAction[] = [];
  const judged: TimedVerdict[] = [];
  const notes: string[] = [];
  const workers: ReportData[] = [];
  const methods = {
    log: (text, at = Date.now()) => void output.push({ at, text }),
    logRepair: (text) => void output.push({ at: Date.now(), text, isRepair: true }),
    recordAction: (action) => void actions.push(action),
    recordVerdict: (verdict) => void judged.push(verdict),
    addNote: (text) => void notes.push(text),
    addTimeline: (data) => void workers.push(data),
  } satisfies Partial<ExperimentRunner>;
  return { logged: { output, actions, judged, notes, workers }, methods };
}

function addInterruptHint(error: InterruptedError, experiment: Experiment, report: string): InterruptedError {
  const hints = [experiment.interruptHint, `see ${report}`].filter(Boolean);
  return new InterruptedError(error.message, hints.join('\n  '));
}

/** Returns one message for each distinct resource action failure. */
function describeFailedActions(recording: Recording): readonly string[] {
  const failures = recording.events().filter((event) => event.failure);
  return [...new Set(failures.map(describeClusterEvent))];
}

/** Collects an experiment's errors and violations. A checker that passes later does not undo an earlier failure. */
class Findings {
  readonly #checkers: readonly HistoryChecker[];
  readonly #errors: string[] = [];
  /** The most recent violations found by each checker. */
  readonly #violationsByChecker = new Map<HistoryChecker, readonly string[]>();

  constructor(checkers: readonly HistoryChecker[]) {
    this.#checkers = checkers;
  }

  get violations(): readonly string[] {
    return [...this.#errors, ...this.#violationsByChecker.values()].flat();
  }

  /**
   * Runs `work` and records its failure, if any.
   * @returns whether it succeeded
   * @throws errors that are unrelated to the cluster's behaviour
   */
  async attempt(work: () => Promise<void>): Promise<boolean> {
    try {
      await work();
      return true;
    } catch (error) {
      // Invalid input, a held lock and Ctrl-C have different exit codes.
      if (!(error instanceof LabError) || error.exitCode !== 1) throw error;
      const layer = error instanceof AnomalyError ? error.layer : undefined;
      this.#errors.push(layer === undefined ? error.message : `${layer}: ${error.message}`);
      return false;
    }
  }

  /**
   * Runs the checkers and records their violations.
   * @returns the first violation found by this call
   */
  runCheckers(operations: readonly ClientOperation[]): string | undefined {
    let first: string | undefined;
    for (const checker of this.#checkers) {
      const violations = checker(operations);
      if (violations.length > 0) this.#violationsByChecker.set(checker, violations);
      first ??= violations[0];
    }
    return first;
  }
}
