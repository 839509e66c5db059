import { selectChaptersById } from '../../recipes/runs/up.ts';
import { type Problem, formatFixCommand } from '../drivers/checks/check.ts';
import { listDoctorChecks, diagnoseFindings, type DoctorReport } from './diagnosis/run-checks.ts';
import { doctorFixChapter, isSameProblem } from './diagnosis/fix.ts';
import { scopeLabToHost } from '../config/lab.ts';
import { withLabContext } from '../labs/open.ts';
import { collectDoctorFindings, createDoctorReaders } from './diagnosis/diagnose-run.ts';
import { assertLabExists } from '../labs/lab-not-found.ts';
import { confirmFilesOutsideProject } from './preflight/outside-files.ts';
import { emitNotice, type Session } from '../labs/session.ts';
import { readActiveRun, runChapters, describeActiveRun } from './run-chapters.ts';
import { formatLabLocation } from '../labs/host-location.ts';
import type { LabContext } from '../labs/context.ts';
import { buildUpChapters } from './up-chapters.ts';
import { advise, labCommand } from '../model/hint.ts';

/**
 * Checks fencing layer by layer. Without `fix`, this is read-only: it takes no lock and fences no guest.
 * @param fix - whether to repair causes one at a time for as long as possible. Fixing one can reveal another: for
 *   example, the fencing resources fail while fence_virtd is stopped.
 * @param onReport - called with the report from each pass
 * @returns the final report
 * @throws any error from `runChapters` if a repair fails
 */
export async function runDoctor(
  session: Session,
  fix = false,
  onReport?: (report: DoctorReport) => void,
): Promise<DoctorReport> {
  const attempted: Problem[] = [];
  for (;;) {
    const examination = await withLabContext(session, buildDoctorReport, { changes: fix });
    onReport?.(examination);
    const { cause, layer } = examination.diagnosis;
    if (!fix || !cause || layer === undefined) return examination;
    if (attempted.some((earlier) => isSameProblem(earlier, cause))) return examination;
    attempted.push(cause);
    if (!(await withLabContext(session, (context) => applyFix(context, cause, layer)))) return examination;
  }
}

async function buildDoctorReport(context: LabContext): Promise<DoctorReport> {
  await assertLabExists(context);
  const { session, lab } = context;
  const [findings, activeRun] = await Promise.all([collectDoctorFindings(context), readActiveRun(context)]);
  if (activeRun) emitNotice(session, `${describeActiveRun(activeRun)}; some checks may fail until it finishes`);
  return { lab: lab.name, where: formatLabLocation(lab), findings, diagnosis: diagnoseFindings(findings) };
}

/**
 * Applies a fix in a normal run, which takes the lock.
 * @returns false if the fix cannot be applied automatically
 */
async function applyFix(context: LabContext, cause: Problem, layer: string): Promise<boolean> {
  const { chapters } = cause.fix;
  const repair = doctorFixChapter(
    await listDoctorChecks(scopeLabToHost(context.lab), createDoctorReaders(context)),
    layer,
    cause,
  );
  if (!repair && !chapters) {
    emitNotice(
      context.session,
      advise('this problem cannot be fixed automatically; to fix it manually, run: ', formatFixCommand(cause.fix)),
    );
    return false;
  }
  if (!repair) await confirmFilesOutsideProject(context, {});
  const chaptersToRun = repair ? [repair] : selectChaptersById(buildUpChapters(context), chapters);
  // --fix implies --yes. This is safe because no fix runs a chapter that removes guests or creates their disks.
  await runChapters(context, chaptersToRun, {
    yes: true,
    brief: true,
    mayRerunSteps: true,
    command: labCommand('doctor', '--fix'),
  });
  return true;
}
