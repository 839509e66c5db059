import { NotReadyError } from '../model/errors.ts';
import type { HostPool } from '../model/host.ts';
import { buildIsolatedArgv } from '../util/isolated.ts';
import { runToExit } from '../util/run-or-throw.ts';
import type { Step, IsolatedCommandRunner } from '../model/step.ts';
import { expandChanges } from './expand.ts';
import type { StepAssessment } from './plan.ts';
import { createStepReaders, type ReadContext } from './readers.ts';

const timeoutMs = 600_000;

/**
 * Refines an assessment with the task's dry-run hooks, `preview` and `predictChanges`.
 * Errors are returned in the assessment rather than thrown.
 */
export async function addDryRunPreview(
  step: Step,
  assessment: StepAssessment,
  hosts: Pick<HostPool, 'host'>,
  gate: ReadContext['gate'],
): Promise<StepAssessment> {
  if (!('plan' in step)) return assessment;
  const readers = createStepReaders(step, { hosts, gate });
  const run: IsolatedCommandRunner = (argv, input) =>
    runToExit(hosts.host(step.on), buildIsolatedArgv(argv), { input, timeoutMs });
  try {
    if (assessment.is === 'pending' && step.predictChanges)
      return { ...assessment, changes: expandChanges(await step.predictChanges(readers)) };
    if (assessment.is !== 'change' || !step.preview) return assessment;
    return { is: 'change', changes: [...assessment.changes, ...expandChanges(await step.preview(readers, run))] };
  } catch (error) {
    return assessment.is === 'pending' && error instanceof NotReadyError
      ? assessment
      : { is: 'failed', error, changes: [] };
  }
}
