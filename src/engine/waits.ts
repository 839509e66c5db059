import { setTimeout } from 'node:timers/promises';
import { type BasicChange, describeChange, isNotice } from '../model/change.ts';
import { truncateCommand, StepTimeoutError, LabError, getErrorMessage, UnreachableError } from '../model/errors.ts';
import type { HostName } from '../model/host.ts';
import type { HostReaders, WaitPolicy, Step, Task } from '../model/step.ts';
import { type StepAssessment, assessStep } from './plan.ts';
import { createStepReaders, type ReadContext } from './readers.ts';
import type { EngineOptions } from './engine-options.ts';
import { createPermanentFailureCheck, createStallDetector } from './stalls.ts';
import { advise, labUp, type Hint, joinOptionalHints } from '../model/hint.ts';

/**
 * How long a domain may be off while fence_virtd destroys and recreates it. After that, it is assumed to be staying
 * off.
 */
const maxRestartMs = 30_000;

/** Reports a step's progress. */
export type ProgressCallback = (message: string, timeoutMs?: number) => void;

/** The run state that a wait needs. */
export interface WaitContext extends Pick<EngineOptions, 'timeoutScale' | 'pause' | 'signal' | 'stalls'> {
  readonly readContext: ReadContext;
  /** The step that starts each host. */
  readonly providers: ReadonlyMap<HostName, Step<Task>>;
  /** Reruns any of a step's dependencies whose changes have been lost. Returns whether it changed anything. */
  readonly rerunDependencies?: (step: Step<Task>, reportProgress: ProgressCallback) => Promise<boolean>;
}

/**
 * Polls a step until it needs no more changes.
 * @param reapply - applies changes that are still needed
 * @param assess - checks the step
 * @throws StepTimeoutError on timeout, or an earlier error if the wait stalls (see stalls.ts)
 */
export async function pollUntilUpToDate(
  run: WaitContext,
  step: Step<Task>,
  reportProgress: ProgressCallback,
  reapply: (changes: readonly BasicChange[]) => Promise<void>,
  assess = () => assessStep(step, run.readContext),
): Promise<void> {
  const { signal, stalls, rerunDependencies, pause: minIntervalMs = 50 } = run;
  const { waitPolicy } = step;
  const readers = createStepReaders(step, run.readContext);
  const timeoutScale = await run.timeoutScale();
  // Without a wait policy, the step must be up to date on the first check.
  const timeoutMs = (waitPolicy?.timeoutMs ?? 0) * timeoutScale;
  let startedAt = performance.now();
  let retriesLeft = waitPolicy?.maxRetries ?? 0;
  const rerun = rerunDependencies && (() => rerunDependencies(step, reportProgress));
  const detectStall = stalls && createStallDetector(step, stalls, rerun);
  const assertMaySucceed = stalls && createPermanentFailureCheck(step, stalls, readers);
  const sleep = (ms: number) => setTimeout(ms, undefined, { signal }).catch(() => signal?.throwIfAborted());
  if (waitPolicy?.startsSlowly) await sleep(Math.min(1000, 20 * minIntervalMs));
  for (;;) {
    const checkStartedAt = performance.now();
    const assessment = await assess();
    if (assessment.is === 'met') return;
    const mustChange = needsChanges(assessment);
    if (assessment.is === 'change' && mustChange && retriesLeft > 0) {
      retriesLeft--;
      await reapply(assessment.changes);
      startedAt = performance.now();
      continue;
    }
    const elapsedMs = performance.now() - startedAt;
    const hasTimedOut = elapsedMs >= timeoutMs;
    await assertRecoverable(run, assessment, hasTimedOut);
    const seconds = Math.round(elapsedMs / 1000);
    // The change started something that should have kept running, such as a VM, but it has exited.
    const hasExited = mustChange && waitPolicy?.mustKeepRunning;
    if (hasTimedOut || hasExited) {
      const hint = await readWaitHint(waitPolicy, readers);
      const error = new StepTimeoutError(formatTimeoutMessage(assessment, seconds, hasExited), hint);
      throw Object.assign(error, { detail: await collectStepDiagnostics(waitPolicy, readers) });
    }
    // Only read `waitPolicy.state` after about 2 s, since the extra reads would slow down short waits.
    // The state is only used for progress output, so a failed read is ignored.
    const readState = elapsedMs > 40 * minIntervalMs ? waitPolicy?.state : undefined;
    const state = readState ? await readState(readers).catch(() => undefined) : describeWaitProblems(assessment);
    reportProgress(state ?? '', timeoutMs);
    const checkMs = performance.now() - checkStartedAt;
    await assertMaySucceed?.();
    if (await detectStall?.(state ?? '')) startedAt = performance.now();
    // Back off as checks get slower and the wait gets longer, because polling competes with the awaited work.
    const intervalMs = Math.max(minIntervalMs, Math.min(checkMs, elapsedMs / 4), elapsedMs / 10);
    await sleep(Math.min(intervalMs, 20 * minIntervalMs * timeoutScale));
  }
}

/** Throws if an assessment shows a failure that more polling cannot resolve. */
async function assertRecoverable(run: WaitContext, assessment: StepAssessment, hasTimedOut: boolean): Promise<void> {
  const unreachable = findUnreachableHost(assessment);
  // Keep polling after a lost connection, because the next read reconnects.
  if (assessment.is === 'failed' && (unreachable === undefined || hasTimedOut)) throw assessment.error;
  if (unreachable === undefined) return;
  const sandboxError = await detectStoppedSandbox(run, unreachable);
  if (sandboxError) throw sandboxError;
}

/**
 * Waits for a guest that became unreachable during a step, for example because it joined late and was fenced.
 * @returns false if no step starts the guest, or if it stays off
 * @throws StepTimeoutError if the guest is running but fails to boot
 */
export async function awaitHostRecovery(
  run: WaitContext,
  host: HostName,
  requester: Step,
  reportProgress: ProgressCallback,
): Promise<boolean> {
  const provider = run.providers.get(host);
  if (!provider?.waitPolicy || provider === requester || (await detectStoppedSandbox(run, host))) return false;
  reportProgress(`lost the connection to ${host}; waiting for it to come back`);
  const restartDeadline = performance.now() + maxRestartMs * (await run.timeoutScale());
  let staysOff = false;
  const assess = async (): Promise<StepAssessment> => {
    const assessment = await assessStep(provider, run.readContext);
    staysOff = needsChanges(assessment) && performance.now() > restartDeadline;
    // `met` ends the wait.
    return staysOff ? { is: 'met', changes: [] } : assessment;
  };
  // The cluster or the fence device restarts the guest, so there is nothing to reapply.
  await pollUntilUpToDate(run, provider, reportProgress, async () => {}, assess);
  return !staysOff;
}

/**
 * Returns an error if a host cannot come back because its sandbox has stopped, and undefined if it still might.
 * @param hostOrStepId - the host's name or its provider's step ID
 */
async function detectStoppedSandbox(run: WaitContext, hostOrStepId: string): Promise<LabError | undefined> {
  const [host, provider] =
    [...run.providers].find(([name, { id }]) => name === hostOrStepId || id === hostOrStepId) ?? [];
  if (!host || !provider) return undefined;
  const assessment = await assessStep(provider, run.readContext);
  // Hosts can be nested. If the outer host is unreachable too, check whether that one has stopped.
  const unreachableHost = findUnreachableHost(assessment);
  if (unreachableHost !== undefined)
    return unreachableHost === host || unreachableHost === provider.id
      ? undefined
      : detectStoppedSandbox(run, unreachableHost);
  // Steps that start a sandbox host or a dom0 set `mustKeepRunning`. Steps that start a guest do not, because the
  // cluster or a fence device may restart it.
  if (!provider.waitPolicy?.mustKeepRunning || !needsChanges(assessment)) return undefined;
  return new LabError(
    `${host} is unreachable: its sandbox is no longer running`,
    advise('to restart the sandbox, run: ', labUp),
  );
}

/** Whether a step needs real changes rather than just waiting. For a provider, this means its host is off. */
const needsChanges = (assessment: StepAssessment) =>
  assessment.is === 'change' && assessment.changes.some((change) => change.is !== 'wait');

/** Returns the unreachable host that prevented an assessment, or its provider's step ID. */
function findUnreachableHost(assessment: StepAssessment): string | undefined {
  if (assessment.is === 'pending') return assessment.waitsFor;
  return assessment.is === 'failed' && assessment.error instanceof UnreachableError ? assessment.error.host : undefined;
}

const listPendingChanges = (assessment: StepAssessment) =>
  assessment.is === 'change' ? assessment.changes.filter((change) => !isNotice(change)) : [];

/** Describes what a step is waiting for. Empty if the assessment does not say. */
const describeWaitProblems = (assessment: StepAssessment): string =>
  listPendingChanges(assessment)
    .flatMap((change) => (change.is === 'wait' ? change.problem : []))
    .join('; ');

function formatTimeoutMessage(assessment: StepAssessment, seconds: number, hasExited = false): string {
  const changes = listPendingChanges(assessment);
  const problems = describeWaitProblems(assessment);
  if (hasExited) return problems || `the process started by this step exited unexpectedly after ${seconds} s`;
  if (problems) return `timed out after ${seconds} s: ${problems}`;
  const pending =
    assessment.is === 'pending'
      ? assessment.waitsFor
      : changes.map((change) => truncateCommand(describeChange(change))).join('; ');
  return `the changes did not take effect within ${seconds} s; still pending: ${pending}`;
}

/**
 * Collects diagnostic output for a failed step. If that fails too, the error is returned as a line of output so
 * that it does not mask the original failure.
 */
export async function collectStepDiagnostics(
  waitPolicy: WaitPolicy | undefined,
  readers: HostReaders,
): Promise<readonly string[] | undefined> {
  return waitPolicy
    ?.diagnose?.(readers)
    .catch((error: unknown) => [`could not collect diagnostics: ${getErrorMessage(error)}`]);
}

/** Returns a step's advice for a failure. A workaround is left out if it cannot be confirmed to apply. */
export async function readWaitHint(
  waitPolicy: WaitPolicy | undefined,
  readers: HostReaders,
): Promise<Hint | undefined> {
  const workaround = await waitPolicy?.findWorkaround?.(readers).catch(() => undefined);
  return joinOptionalHints([waitPolicy?.hint, workaround], '; ');
}
