import type { Journal } from '../../src/engine/journal.ts';
import type { EngineOptions } from '../../src/engine/engine-options.ts';
import { executeDryRun, executeRun } from '../../src/engine/scheduler.ts';
import type { EngineEvent, StepEvent } from '../../src/model/event.ts';
import type { HostPool } from '../../src/model/host.ts';
import type { Chapter } from '../../src/model/step.ts';
import { snapshotTree } from '../cli/process.ts';
import { formatHints, formatHint } from '../../src/model/hint.ts';

/** A journal that records nothing, so results depend only on the simulated world. */
const journal = { add: async () => {}, evidence: async () => undefined } as unknown as Journal;

/** Formats a step's hints, so that tests can match them as text. The changes keep their identity otherwise. */
export const withHintAsText = (step: StepEvent): StepEvent => ({
  ...step,
  ...formatHints({ failure: step.failure, evidence: step.evidence }),
  changes: step.changes.map((change) =>
    'notice' in change && change.notice ? { ...change, notice: formatHint(change.notice) } : change,
  ),
});

export interface TestRunResult {
  readonly steps: readonly StepEvent[];
  /** One `id: message` entry per failed step. */
  readonly failed: readonly string[];
}

/**
 * Applies chapters, or only plans them if `dry` is set. `approveOverwrite` answers prompts about edited files, and
 * `approveDestructive` those about destructive changes.
 */
export async function runTestChapters(
  hosts: HostPool,
  chapters: readonly Chapter[],
  { dry = false, ...prompts }: { dry?: boolean } & Pick<EngineOptions, 'approveOverwrite' | 'approveDestructive'> = {},
): Promise<TestRunResult> {
  const steps: StepEvent[] = [];
  const emit = (event: EngineEvent) => {
    if (event.event === 'step') steps.push(withHintAsText(event));
  };
  const options = { lab: 'lolcats', where: 'simulated', chapters, hosts, journal, evidenceStore: journal, emit };
  await (dry ? executeDryRun : executeRun)({ ...options, timeoutScale: async () => 1, pause: 5, ...prompts });
  const failedSteps = steps.filter(({ verdict }) => verdict === 'failed');
  return { steps, failed: failedSteps.map(({ id, failure }) => `${id}: ${failure?.message}`) };
}

/** Paths written by dom0's daemons and package manager. */
const ignoredPaths = /^\/(var\/(log|lock|run\/[^/]*\.pid)|var\/lib\/(dpkg|rpm)|lib\/systemd|etc\/libvirt)(\/|$)/;

/** Returns dom0's files with their contents and modes, excluding those that lab is not responsible for. */
export function snapshotDom0Files(directory: string): Readonly<Record<string, string>> {
  return Object.fromEntries(Object.entries(snapshotTree(directory)).filter(([path]) => !ignoredPaths.test(path)));
}
