import { join } from 'node:path';
import { assertNotInterrupted } from '../../labs/session.ts';
import { InterruptedError, LabError } from '../../model/errors.ts';
import type { TestOutputLine, ReportContents } from '../report/data.ts';
import { mergeClientActivity } from '../report/client-activity.ts';
import { AnomalyError, type Experiment, type ExperimentRunner, type ExperimentResult } from './experiment.ts';
import type { Recording } from './recording.ts';
import { ClientRuns } from './client-runs.ts';
import type { TestEnvironment } from '../programs/test-environment.ts';
import { describeClusterEvent } from '../history/events.ts';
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
  const clientRuns = new ClientRuns(directory, testbed.signal);
  let environment: TestEnvironment | undefined;
  const getOutcome = () => {
    const clients = mergeClientActivity(clientRuns.histories, began);
    return { ...contents, output, failures, command, seed, clients };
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
    startClients: async (config) => clientRuns.start(config, await runner.environment()),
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
    await clientRuns.stop();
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

function addInterruptHint(error: InterruptedError, experiment: Experiment, report: string): InterruptedError {
  return new InterruptedError(error.message, joinOptionalHints([experiment.interruptHint, `see ${report}`], '\n  '));
}

/** Returns one message for each distinct resource action failure. */
function describeFailedActions(recording: Recording): readonly string[] {
  const failures = recording.events().filter((event) => event.failure);
  return [...new Set(failures.map(describeClusterEvent))];
}
