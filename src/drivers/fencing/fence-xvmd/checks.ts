import {
  brokenResult,
  createRerunChaptersFix,
  type DoctorCheck,
  createDoctorCheck,
  okResult,
} from '../../checks/check.ts';
import { multicastFencingChecks } from '../../checks/multicast.ts';
import type { LabOnHost } from '../../../config/lab.ts';
import { chapterIds } from '../../../model/ids.ts';
import { readXvmdStatus } from './process.ts';

/** Returns the `lab doctor` checks for fence_xvmd. */
export const fenceXvmdChecks = (lab: LabOnHost): readonly DoctorCheck[] => [
  xvmdRunningCheck(lab),
  ...multicastFencingChecks(lab, restartXvmdFix),
];

export const restartXvmdFix = createRerunChaptersFix(
  "start fence_xvmd with this lab's options",
  chapterIds.fenceDaemon,
);

const xvmdRunningCheck = (lab: LabOnHost): DoctorCheck =>
  createDoctorCheck('fence_xvmd', lab, async ({ host }) => {
    const { running, desiredArgv, route, isUpToDate } = await readXvmdStatus(host, lab);
    if (!running) {
      const message = 'fence_xvmd is not running on dom0 (unless started with -L, it requires a quorate dom0 cluster)';
      return brokenResult('not running', { name: 'fence_xvmd-stopped', message, fix: restartXvmdFix });
    }
    if (isUpToDate) return okResult(running.line);
    const message =
      route.length > 0
        ? `the route to ${lab.fencing.address} does not use the guest network, ` +
          'so fence_xvmd is listening on the wrong interface'
        : `fence_xvmd is running with the wrong options; this lab requires: ${desiredArgv.join(' ')}`;
    return brokenResult(running.line, { name: 'listens-elsewhere', message, fix: restartXvmdFix });
  });
