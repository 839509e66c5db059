import { wait } from '../../model/change.ts';
import type { Chapter, Task } from '../../model/step.ts';
import { singleStepChapter } from '../../steps/chapter.ts';
import type { Problem, DoctorCheck } from '../../drivers/checks/check.ts';
import { advise, verbatim, formatHint } from '../../model/hint.ts';

/** A guest may need this long to boot on a machine without KVM. */
const timeoutMs = 240_000;

/** Whether two problems are one and the same. A name is not enough, since two guests can both be off. */
export function isSameProblem(a: Problem, b: Problem): boolean {
  const getFixId = ({ fix }: Problem) => fix.id ?? formatHint(fix.command);
  return a.name === b.name && a.fix.where === b.fix.where && getFixId(a) === getFixId(b);
}

/** Builds a single-step chapter that fixes a cause. Returns undefined if one change is not enough. */
export function doctorFixChapter(checks: readonly DoctorCheck[], layer: string, cause: Problem): Chapter | undefined {
  const { change, where, until, message, command } = cause.fix;
  if (!change || where === undefined) return undefined;
  const findCheck = (name: string | undefined) => checks.find((candidate) => candidate.layer === name);
  const check = findCheck(layer);
  const fixTask: Task = {
    title: `Fix ${cause.name}: ${formatHint(message)}`,
    // The `path` layer has no read-only check: it is tested by sending a fence request.
    once: check ? undefined : true,
    waitPolicy: { timeoutMs, hint: advise(`to apply the fix manually, run this on ${where}: `, verbatim(command)) },
    async plan(readers) {
      const finding = await check?.run(readers);
      if (!finding) return [change];
      // Prefer the latest change, which may differ from the original, such as by setting a clock to a later time.
      if (finding.cause && isSameProblem(finding.cause, cause)) return [finding.cause.fix.change ?? change];
      // The cause is gone. Keep waiting as long as the fix's `until` check is failing.
      const awaited = await findCheck(until)?.run(readers);
      return awaited?.state === 'broken' ? [wait(awaited.observed)] : [];
    },
  };
  return singleStepChapter('doctor', 'Repair', where, 'fix', fixTask);
}
