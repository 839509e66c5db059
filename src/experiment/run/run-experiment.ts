import { join } from 'node:path';
import { assertNotInterrupted } from '../../labs/session.ts';
import { InterruptedError, LabError } from '../../model/errors.ts';
import type { TestOutputLine, ReportContents } from '../report/data.ts';
import type { RunningClients, JepsenHistoryLine } from '../clients/start-clients.ts';
import { mergeClientActivity } from '../report/client-activity.ts';
import { startUserClients } from '../clients/user-clients.ts';
import { AnomalyError, type Experiment, type ExperimentRunner, type ExperimentResult } from './experiment.ts';
import type { Recording } from './recording.ts';
import { type ClientRunner, startClientRunner } from '../programs/client-runner.ts';
import type { TestEnvironment } from '../programs/test-environment.ts';
import { describeClusterEvent } from '../history/events.ts';
import { writeTrackedFile, appendToTrackedFile } from '../report/manifest.ts';
import { joinOptionalHints } from '../../model/hint.ts';

/** The cluster on which an experiment runs. */
export interface Testbed extends Pick<ExperimentRunner, 'startCpuPressureMeter' | 'environment'> {
  /** Starts recording the cluster for the named report. */
  readonly record: (name: string) => Promise<Recording>;
  readonly signal?: AbortSignal;
}

/**
 * Runs an experiment: starts the recording, runs the scenario and writes the report.
 * @throws InterruptedError, InvalidInputError, LockHeldError or DeclinedError. The report is still written, but has
 *   no verdict.
 */
export async function runExperiment(testbed: Testbed, experiment: Experiment): Promise<ExperimentResult> {
  const { name, command, seed, isRecordOnly } = experiment;
  const recording = await testbed.record(name);
  const { began, directory } = recording;
  const report = join(directory, 'report.html');
  const contents: ReportContents = { actions: [], judged: [], notes: [], workers: [] };
  const output: TestOutputLine[] = [];
  const failures: string[] = [];
  const warnings: string[] = [];
  const clientRuns: RunningClients[] = [];
  let environment: TestEnvironment | undefined;
  let clientRunner: ClientRunner | undefined;
  const getOutcome = () => {
    const histories = clientRuns.map(({ history }) => history);
    return { ...contents, output, failures, command, seed, clients: mergeClientActivity(histories, began) };
  };
  const addLine = (line: TestOutputLine) => {
    output.push(line);
    experiment.onLine?.(line.text, line.at - began);
  };
  const runner: ExperimentRunner = {
    ...recording,
    signal: testbed.signal,
    startCpuPressureMeter: testbed.startCpuPressureMeter,
    report: contents,
    log: (text, at = Date.now()) => addLine({ at, text }),
    logRepair: (text) => addLine({ at: Date.now(), text, isRepair: true }),
    addFailure: (message) => void failures.push(message),
    addWarning(message) {
      warnings.push(message);
      contents.notes.push(`Warning: ${message}`);
    },
    writeReport: (isLive) => recording.writeReport({ ...getOutcome(), isLive }),
    environment: async () => (environment ??= await testbed.environment()),
    async startClients(config) {
      const log = createJepsenLog(directory, clientRuns.length + 1);
      const opened = await runner.environment();
      clientRunner ??= await startClientRunner(opened, testbed.signal);
      const clients = await startUserClients(config, opened, clientRunner, log, testbed.signal);
      clientRuns.push(clients);
      return clients;
    },
  };

  let error: string | undefined;
  let passed: boolean | undefined;
  let ms: number;
  try {
    error = await experiment.scenario(runner).then(() => undefined, describeScenarioError);
    assertNotInterrupted(testbed);
    if (error !== undefined) failures.unshift(error);
    passed = isRecordOnly ? undefined : failures.length === 0;
  } catch (thrown) {
    throw thrown instanceof InterruptedError ? addInterruptHint(thrown, experiment, report) : thrown;
  } finally {
    await Promise.all(clientRuns.map((clients) => clients.stop())).finally(clientRunner?.close);
    environment?.tunnel?.close();
    ms = Date.now() - began;
    await recording.end({ ...getOutcome(), passed }, experiment.parent?.report.workers);
  }
  return { failures, warnings, error, output, failedActions: describeFailedActions(recording), ms, report };
}

/** @throws errors that are unrelated to the cluster's behaviour, such as invalid input, a held lock and Ctrl-C */
function describeScenarioError(error: unknown): string {
  if (!(error instanceof LabError) || error.exitCode !== 1) throw error;
  const layer = error instanceof AnomalyError ? error.layer : undefined;
  return layer === undefined ? error.message : `${layer}: ${error.message}`;
}

/** Creates the history file for a numbered run of the clients, and returns a function that appends to it. */
function createJepsenLog(directory: string, number: number): (line: JepsenHistoryLine) => void {
  const path = join(directory, number === 1 ? 'history.jsonl' : `history-${number}.jsonl`);
  writeTrackedFile(path, '');
  return (line) => appendToTrackedFile(path, `${JSON.stringify(line)}\n`);
}

function addInterruptHint(error: InterruptedError, experiment: Experiment, report: string): InterruptedError {
  return new InterruptedError(error.message, joinOptionalHints([experiment.interruptHint, `see ${report}`], '\n  '));
}

/** Returns one message for each distinct resource action failure. */
function describeFailedActions(recording: Recording): readonly string[] {
  const failures = recording.events().filter((event) => event.failure);
  return [...new Set(failures.map(describeClusterEvent))];
}
