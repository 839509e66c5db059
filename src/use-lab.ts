import { createLabHandle, type LabHandle, type LabOptions, createLibrarySession } from './open-lab.ts';
import type { ExperimentRunner } from './experiment/run/experiment.ts';
import { recordExternalTest } from './experiment/test-runner/external-test.ts';
import { saveLogsOnStartFailure } from './experiment/run/saved-logs.ts';
import { redactCall } from './redact-calls.ts';

/** Options for `useLab`. */
export interface UseLabOptions extends LabOptions {
  /** The report name, as in `lab-report/NAME/report.html`. Default: `useLab`. */
  readonly name?: string;
}

/** A handle to a freshly reset lab whose activity is being recorded. */
export interface RecordedLab extends LabHandle {
  /**
   * Stops recording and completes the report with log tails, the CIB and console output.
   * The cluster keeps running.
   */
  readonly endRecording: () => Promise<void>;
}

/** Ends the recording started by the previous `useLab` call. */
let endPreviousRecording: (() => Promise<void>) | undefined;

/** The globals that Jest injects into each test file. */
interface JestGlobals {
  readonly afterAll?: (work: () => Promise<void>, timeoutMs: number) => void;
  readonly expect?: { readonly getState?: () => { readonly currentTestName?: string } };
}

// A Jest worker outlives its test file and would keep other workers from using the lab, so release it in
// `afterAll`. Jest does not allow hooks to be added from inside a test.
const { afterAll, expect } = globalThis as JestGlobals;
if (expect?.getState && expect.getState().currentTestName === undefined)
  afterAll?.(async () => endPreviousRecording?.(), 120_000);

/** Vitest and Jest fork their workers with an IPC channel, and `node --test` tells its children about itself. */
const getRunnerPid = () => (process.send || process.env.NODE_TEST_CONTEXT ? process.ppid : process.pid);

/**
 * Like `openLab`, but provides a fresh cluster for a test. The first call starts the cluster. Each later call
 * resets the guests within seconds. Before a test run's first reset, an existing lab is saved in a snapshot.
 *
 * Tests in the same process must not overlap, or they will reset each other's guests. A test in another process
 * waits until this recording ends.
 *
 * `lab-report/NAME/report.html` is updated after every call on the handle, and is completed by the next `useLab`
 * call or when the process exits normally. Vitest kills its workers, so call `endRecording` after the last test.
 * @throws ClusterStartError if the cluster fails to start
 * @throws InvalidInputError if lab.yaml or an option is invalid
 * @example
 * test('both guests see the shared disk', { timeout: 600_000 }, async () => {
 *   const lab = await useLab();
 *   await lab.guest('molly').$`echo hello > /shared/greeting`;
 *   expect(await lab.guest('frederick').$`cat /shared/greeting`.text()).toBe('hello\n');
 * });
 */
export const useLab: (options?: UseLabOptions) => Promise<RecordedLab> = redactCall(startRecordedLab);

async function startRecordedLab({ name = 'useLab', ...options }: UseLabOptions = {}): Promise<RecordedLab> {
  const session = createLibrarySession(options);
  await endPreviousRecording?.();
  const started = Promise.withResolvers<ExperimentRunner>();
  const finished = Promise.withResolvers<undefined>();
  const scenario = async (runner: ExperimentRunner) => {
    started.resolve(runner);
    await finished.promise;
  };
  const recorded = recordExternalTest(session, name, scenario, { command: 'useLab()', runnerPid: getRunnerPid() });
  const { log, writeReport } = await saveLogsOnStartFailure(
    session,
    Promise.race([started.promise, recorded.then(() => started.promise)]),
  );

  let isRecording = true;
  const atExit = () => void endRecording();
  async function endRecording(): Promise<void> {
    if (endPreviousRecording === endRecording) endPreviousRecording = undefined;
    isRecording = false;
    process.off('beforeExit', atExit);
    finished.resolve(undefined);
    await recorded;
  }
  endPreviousRecording = endRecording;
  process.once('beforeExit', atExit);

  const drawWhileRecording = () => {
    if (isRecording) writeReport();
  };
  drawWhileRecording();
  const lab = createLabHandle(session, (text) => {
    log(text);
    drawWhileRecording();
    return drawWhileRecording;
  });
  return { ...lab, endRecording: redactCall(endRecording) };
}
