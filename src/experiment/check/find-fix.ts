import type { Lab } from '../../config/lab.ts';
import { emitNotice } from '../../labs/session.ts';
import { assertDefined } from '../../util/assert-defined.ts';
import { isExpectedFailure, LabError } from '../../model/errors.ts';
import type { CandidateFix } from '../clusters/inspection.ts';
import { createCheckpoint } from '../run/checkpoint.ts';
import { judgeScenario } from '../verdict/policy.ts';
import type { ScenarioRecord, SuggestedFix } from '../history/record.ts';
import { isPlacementViolation } from '../history/violation.ts';
import { type CheckRun, SharedCheckState } from './check-run.ts';
import { runOnClusterCopy } from './cluster-copy.ts';

/* Fixes are verified on a copy of the cluster, so the user's file and cluster are never modified. */

/** Repeats a scenario on a copy of the cluster, with a fix applied. */
type Rerun = (copy: CheckRun) => Promise<ScenarioRecord>;

/** The limit per failure. It is low because each attempt needs a new cluster. */
const maxFixAttempts = 2;

/** Converts a candidate fix for display, adding its location in the user's file. */
export function toSuggestedFix(lab: Lab, { message, element }: CandidateFix, verifiedWith?: string): SuggestedFix {
  if (element === undefined || !lab.resources) return { message, verifiedWith };
  const hasId = (text: string) => text.includes(`id="${element}"`) || text.includes(`id='${element}'`);
  const line = lab.resources.text().split('\n').findIndex(hasId) + 1;
  return { message, location: line > 0 ? `${lab.resources.name}:${line}` : undefined, verifiedWith };
}

/** Returns the first fix that makes a failed scenario pass, or the predicted fix if the lab cannot be cloned. */
export async function findFixForFailure(
  run: CheckRun,
  record: ScenarioRecord,
  rerunOn: Rerun,
): Promise<SuggestedFix | undefined> {
  const { candidateFixes, fixTestLab, fixAttempts, policy } = run.shared;
  const { lab } = run.tested.context;
  const violations = judgeScenario(record, policy)
    .findings.filter(({ severity }) => severity === 'failed')
    .flatMap(({ violation, related }) => [violation, ...related]);
  const mayHelp = ({ resources, delayedPrimitive }: CandidateFix) =>
    violations.some((violation) =>
      violation.type === 'action-failed'
        ? violation.action === 'start' && violation.primitive === delayedPrimitive
        : isPlacementViolation(violation) && resources.includes(violation.resource ?? ''),
    );
  for (const fix of candidateFixes.filter(mayHelp).slice(0, maxFixAttempts)) {
    if (!fixTestLab && fix.delayedPrimitive === undefined) return toSuggestedFix(lab, fix);
    if (!fixTestLab) continue;
    // There is only one cluster for testing fixes, so attempts run one at a time.
    const attempt =
      fixAttempts.get(fix) ??
      Promise.allSettled(fixAttempts.values()).then(() => tryFix(run, fix, record.scenario, rerunOn));
    fixAttempts.set(fix, attempt);
    const verifiedWith = await attempt;
    if (verifiedWith !== undefined) return toSuggestedFix(lab, fix, verifiedWith);
  }
  return undefined;
}

/**
 * @returns the scenario's name if it passed with the fix
 * @throws InterruptedError
 */
async function tryFix(run: CheckRun, fix: CandidateFix, scenario: string, rerunOn: Rerun): Promise<string | undefined> {
  run.listener.onProgress(`testing the fix "${fix.message}" on a copy of the cluster`);
  const worker = assertDefined(run.shared.fixTestLab, 'a spare cluster');
  const name = `check/fix-${[...run.shared.fixAttempts.keys()].indexOf(fix) + 1}`;
  const listener = { onEvent() {}, onProgress() {} };
  const options = { worker, name, listener, shared: new SharedCheckState(), mustBeHealthy: false };
  let hasPassed = false as boolean;
  try {
    // A cluster that was never healthy has no snapshot yet.
    run.checkpoint ??= await createCheckpoint(run.tested, 'check', false);
    const { error } = await runOnClusterCopy(run, { ...options, isRecordOnly: true }, async (copy) => {
      copy.runner.logRepair(`lab is testing the fix "${fix.message}"`);
      await fix.apply(copy.tested.firstNode);
      hasPassed = judgeScenario(await rerunOn(copy), run.shared.policy).verdict === 'passed';
    });
    if (error !== undefined) throw new LabError(error);
  } catch (error) {
    if (!isExpectedFailure(error) || error.exitCode !== 1) throw error;
    emitNotice(run.tested.context.session, `could not verify the fix "${fix.message}": ${error.message}`);
  }
  return hasPassed ? scenario : undefined;
}
