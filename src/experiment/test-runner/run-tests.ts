import { restoreWithoutPrompt } from '../../api/snapshot.ts';
import { largeClusterThreshold } from '../../config/nodes.ts';
import { withLabContext } from '../../labs/open.ts';
import { confirmFilesOutsideProject } from '../../api/preflight/outside-files.ts';
import { emitNotice, type Session, awaitWithProgress } from '../../labs/session.ts';
import { loadLabConfig } from '../../labs/lab-file.ts';
import { isExpectedFailure, getErrorMessage, ClusterStartError, formatErrorWithCauses } from '../../model/errors.ts';
import { indentLines, toPlainText } from '../../util/text.ts';
import { renderJunitXml, type JunitTestCase } from '../report/junit.ts';
import { prepareReportsDirectory } from '../report/reports.ts';
import { resolveClientConfig, type ClientOptions } from '../clients/client-options.ts';
import type { ExperimentResult } from '../run/experiment.ts';
import { assertRunnableProgram } from '../programs/runnable.ts';
import { runExperiment, type Testbed } from '../run/run-experiment.ts';
import { createUserTestExperiment, type TestClients, prepareTestClients } from './user-test.ts';
import { warnIfEmulated } from '../run/testbed.ts';
import { isInsideLabTest } from '../run/test-processes.ts';
import {
  tryWithContext,
  startAndSnapshotCluster,
  createResettableCluster,
  type ResettableCluster,
  toStartError,
} from './resettable-cluster.ts';
import {
  canCloneRunningCluster,
  type WorkerCluster,
  allocateWorkerClusters,
  removeWorkerClusters,
  startWorkerSandbox,
  shareLabLock,
  withLabAndWorkers,
  getCloning,
} from '../run/worker-clusters.ts';
import { listTestRuns, type TestRun, type TestRunSelection } from './runs.ts';
import { type KeptUserState, keepUserState } from './keep-user-state.ts';
import { createJunitWriter } from '../report/junit-file.ts';
import { type ScheduledCluster, scheduleJobs } from '../run/schedule.ts';
import type { LabContext } from '../../labs/context.ts';

/** Options and callbacks for running tests. */
export interface TestRunnerOptions extends Pick<Session, 'onWait'> {
  /** The per-test timeout, in milliseconds. */
  readonly within: number;
  /** Whether to stop after the first failure. */
  readonly keep?: boolean;
  /** The path of the JUnit XML file to write. */
  readonly junit?: string;
  /** Returns the command that repeats a run, shown in its report. */
  readonly getRerunCommand: (run: TestRun) => string;
  /** Called with the tests that are currently running, or with the next test if none is. */
  readonly onRunning: (runs: readonly TestRun[]) => void;
  readonly onResult: (result: TestRunResult) => void;
}

interface RunTestsOptions extends TestRunnerOptions, TestRunSelection, ClientOptions {
  readonly jobs?: number;
  /** Approves the prompts of `lab up`, such as for files from outside the project. */
  readonly yes?: boolean;
}

export interface TestRunResult extends JunitTestCase {
  readonly run: TestRun;
  readonly ms: number;
  /** The path of report.html. */
  readonly report: string;
  /** Whether the cluster remains in the state that this test left it in. */
  readonly isKept: boolean;
  /** The findings that do not fail the test, such as accepted violations. */
  readonly warnings: readonly string[];
}

/**
 * Prompts for all required approvals before any test runs, and allocates the worker clusters.
 * @param jobs - returns the total number of clusters to use
 * @returns the worker clusters
 * @throws DeclinedError, InvalidInputError
 */
export async function confirmTestsAndPickWorkers(
  session: Session,
  yes: boolean | undefined,
  jobs: (context: LabContext) => number = () => 1,
): Promise<readonly WorkerCluster[]> {
  const workers = await tryWithContext(session, async (context) => {
    // Prompt now because worker clusters are non-interactive.
    await context.place.approveWrites({ yes });
    await confirmFilesOutsideProject(context, { yes });
    return allocateWorkerClusters(context, jobs(context));
  });
  return workers ?? [];
}

/**
 * Implements `lab test`, which runs each program on a freshly reset cluster, and then restores the guests.
 * @returns whether all tests passed
 * @throws InvalidInputError before the first test
 * @throws ClusterStartError, LockHeldError, DeclinedError, InterruptedError
 */
export async function runTests(session: Session, paths: readonly string[], options: RunTestsOptions): Promise<boolean> {
  const { jobs, keep, yes } = options;
  paths.forEach(assertRunnableProgram);
  resolveClientConfig(loadLabConfig(session), options);
  const runs = listTestRuns(paths, options);
  prepareReportsDirectory(runs.map(({ logs }) => logs));
  const workers = await confirmTestsAndPickWorkers(session, yes, (context) => {
    const clusterCount = jobs ?? (keep ? 1 : getDefaultClusterCount(context, runs.length));
    return Math.min(clusterCount, runs.length);
  });
  let isLocked = false;
  const running = withLabAndWorkers(session, { command: 'lab test', yes, workers }, async (locked) => {
    isLocked = true;
    let kept = undefined as KeptUserState | undefined;
    const saveGuests = async () => (kept = await keepUserState(locked, yes)) !== undefined;
    const lockedWorkers = workers.map((worker) => shareLabLock(worker, locked));
    const passed = await resetAndRunTests(locked, lockedWorkers, runs, options, saveGuests).catch(
      async (error: unknown) => {
        const restoreError = await kept?.restore();
        if (restoreError) emitNotice(session, restoreError.message);
        throw error;
      },
    );
    const restoreError = await (keep && !passed ? kept?.leave() : kept?.restore());
    if (restoreError) throw restoreError;
    if (kept && !passed && !keep)
      emitNotice(session, "the guests have been restored; to inspect a failed test's cluster, rerun it with --keep");
    return passed;
  });
  return running.catch((error: unknown) => {
    throw isLocked ? error : toStartError(error);
  });
}

/**
 * Runs the tests on the lab and its workers, then removes the workers.
 * @param saveGuests - called before the first reset. Returns whether the guests have been saved
 */
async function resetAndRunTests(
  session: Session,
  workers: readonly WorkerCluster[],
  runs: readonly TestRun[],
  options: RunTestsOptions,
  saveGuests: () => Promise<boolean>,
): Promise<boolean> {
  let clients: TestClients | undefined;
  const clusters = createClusters(session, workers, options.yes, async (context) => {
    // The default downtime limit depends on how the guests run, which is not known until they have started.
    const config = resolveClientConfig(context.lab, options, await warnIfEmulated(context));
    clients = config && (await prepareTestClients(context, config));
  });
  const onLostSpare = (error: unknown) => {
    if (!isExpectedFailure(error)) throw error;
    emitNotice(
      session,
      `continuing without a spare copy of the cluster, which could not be prepared: ${error.message}`,
    );
  };
  // Saving is part of the first reset, so that the JUnit file reports its failure like any other failure to start.
  let saving: Promise<boolean> | undefined;
  let isSaved = false;
  const resets = clusters.map(({ reset }) => async () => {
    isSaved = await (saving ??= saveGuests());
    return reset();
  });
  const onResult = (result: TestRunResult) =>
    options.onResult({ ...result, isKept: result.isKept && (options.keep === true || !isSaved) });
  try {
    const runnerOptions = { ...options, onResult, getClients: () => clients, onWait: session.onWait };
    return await runTestsOnClusters(resets, runs, runnerOptions, options.jobs === undefined ? onLostSpare : undefined);
  } finally {
    await Promise.all(clusters.map(({ close }) => close()));
    await removeWorkerClusters(session, workers);
  }
}

/**
 * Returns how many clusters to use without `--jobs`. A spare cluster boots while a test is running on another.
 * Spares are not used for VMs, which restore without booting, or for large clusters, whose boot would slow the test
 * down.
 */
function getDefaultClusterCount(context: LabContext, runs: number): number {
  // An enclosing `lab test` may already be using the spares.
  if (
    runs < 5 ||
    isInsideLabTest() ||
    !canCloneRunningCluster(context) ||
    context.lab.guests.length > largeClusterThreshold
  )
    return 1;
  return runs < 20 ? 2 : 3;
}

/**
 * Creates the primary cluster and its workers. Running VMs cannot be cloned, so VM workers use `lab up`.
 * @param onStarted - called once the primary cluster is running, before any test
 */
function createClusters(
  session: Session,
  workers: readonly WorkerCluster[],
  yes: boolean | undefined,
  onStarted: (context: LabContext) => Promise<void>,
): readonly ResettableCluster[] {
  // With three or more clusters, poll a starting cluster less often to leave CPU time for the others.
  const pause = workers.length > 1 ? 500 : undefined;
  let snapshotName = '';
  const copies = new Map<WorkerCluster, Promise<void>>();
  // Clone before the first test, since a restore modifies the primary cluster's files.
  async function onOpen(context: LabContext, snapshot: string): Promise<void> {
    await onStarted(context);
    snapshotName = snapshot;
    if (canCloneRunningCluster(context))
      for (const lab of workers) copies.set(lab, getCloning(context).clone(lab, snapshot));
    await Promise.allSettled(copies.values());
  }
  async function start(lab: WorkerCluster): Promise<void> {
    const copied = copies.get(lab);
    if (copies.delete(lab)) {
      await copied;
      await startWorkerSandbox(lab);
      return withLabContext(lab.session, (context) => restoreWithoutPrompt(context, snapshotName));
    }
    // If a restore failed, recreate the worker. It holds no user data.
    await removeWorkerClusters(session, [lab]);
    await startAndSnapshotCluster(lab.session, snapshotName, true);
  }
  const throwStartError = (error: unknown) => {
    if (!isExpectedFailure(error)) throw error;
    throw new ClusterStartError(
      `a worker cluster failed to start:\n${indentLines(toPlainText(getErrorMessage(error.cause ?? error)), 2)}`,
    );
  };
  const others = workers.map((lab) =>
    createResettableCluster(lab.session, {
      pause,
      start: () => start(lab).catch(throwStartError),
      snapshot: () => snapshotName,
    }),
  );
  return [createResettableCluster(session, { pause, yes, onOpen }), ...others];
}

/**
 * Runs tests on the given clusters and keeps the JUnit file up to date.
 * @param onLostSpare - if given, the workers are only spares: tests run one at a time while the other clusters reset.
 *   It receives the error if a spare fails to reset
 * @returns whether all tests passed
 */
export async function runTestsOnClusters(
  clusters: readonly ResettableCluster['reset'][],
  runs: readonly TestRun[],
  options: TestRunnerOptions & { readonly getClients?: () => TestClients | undefined },
  onLostSpare?: (error: unknown) => void,
): Promise<boolean> {
  const { keep, junit: file, onRunning, onResult } = options;
  const waiting = [...runs];
  const running = new Set<TestRun>();
  const results: TestRunResult[] = [];
  const showRunning = () => onRunning(running.size > 0 ? [...running] : waiting.slice(0, 1));

  const unfinished: Partial<JunitTestCase> = { error: 'lab exited before this test finished' };
  const writeJunit = createJunitWriter(file, (reason: Partial<JunitTestCase> = unfinished) => {
    const notRun = runs.filter((run) => !results.some((result) => result.run === run));
    return renderJunitXml('lab test', [...results, ...notRun.map(({ name }) => ({ name, ...reason }))]);
  });

  async function runOne(run: TestRun, cluster: Testbed, isFirst: boolean): Promise<void> {
    running.add(run);
    showRunning();
    const testOptions = { ...options, clients: options.getClients?.(), command: options.getRerunCommand(run) };
    const experiment = createUserTestExperiment(run, testOptions);
    const describeWait = () => `running ${run.path}`;
    const outcome = await awaitWithProgress(options, describeWait, runExperiment(cluster, experiment));
    running.delete(run);
    if (keep && outcome.failures.length > 0) waiting.length = 0;
    // Any later test resets the cluster, and workers are removed when lab exits.
    const isKept = isFirst && waiting.length === 0;
    const { ms, report, warnings } = outcome;
    const result = { run, name: run.name, ms, report, isKept, warnings, ...summarizeFailure(outcome) };
    results.push(result);
    writeJunit();
    onResult(result);
    showRunning();
  }

  const toScheduledCluster =
    (reset: ResettableCluster['reset'], n: number): ScheduledCluster<TestRun> =>
    (work) =>
      work(() => reset().then((cluster) => (run) => runOne(run, cluster, n === 0)));

  showRunning();
  try {
    // The last test runs on the primary cluster, so that the user can inspect it.
    const spares = onLostSpare && ({ isSerial: true, lastJobOn: 'primary', onWorkerLost: onLostSpare } as const);
    await scheduleJobs(clusters.map(toScheduledCluster), waiting, spares);
  } catch (error) {
    writeJunit({ error: formatErrorWithCauses(error) });
    throw error;
  }
  writeJunit({ skipped: 'an earlier test failed, and --keep stops the run at the first failure' });
  return results.every(({ failure }) => failure === undefined);
}

/** How many of a failed test's last lines appear on screen and in the JUnit file. The report has the rest. */
const outputTailLength = 10;

function summarizeFailure({ failures, output, failedActions }: ExperimentResult): Partial<JunitTestCase> {
  const [failure] = failures;
  if (failure === undefined) return {};
  const lines = output.map(({ text }) => text).filter((text) => text.trim() !== '');
  return {
    failure,
    failureDetails: lines.length > 0 ? ['last output:', ...lines.slice(-outputTailLength)].join('\n  ') : undefined,
    output: failedActions.join('; ') || undefined,
  };
}
