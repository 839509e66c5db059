import type { LabOnHost } from '../../../config/lab.ts';
import { brokenResult, type DoctorCheck, createDoctorCheck, createCommandFix, okResult } from '../../checks/check.ts';
import { keyMissingOnHostCause } from '../../checks/keys.ts';
import { multicastFencingChecks } from '../../checks/multicast.ts';
import { readUnitState } from '../../../facts/unit-state.ts';
import { decodeText } from '../../../model/change.ts';
import { reconfigureDaemonFix } from '../diagnose-request.ts';
import { getFenceDaemonPaths, getDaemonListenArgs, restartFenceDaemonFix } from './unit.ts';
import { unitJournalArgv, readDiagnosticOutput } from '../../../steps/diagnostics.ts';
import { labUp } from '../../../model/hint.ts';

/** Returns the `lab doctor` checks for the built-in fence daemon. */
export const fenceDaemonChecks = (lab: LabOnHost): readonly DoctorCheck[] => [
  daemonRunningCheck(lab),
  ...multicastFencingChecks(lab, restartFenceDaemonFix(lab), getFenceDaemonPaths(lab).unit),
];

/** Checks that the daemon is running with the settings from lab.yaml. */
const daemonRunningCheck = (lab: LabOnHost): DoctorCheck =>
  createDoctorCheck('daemon', lab, async ({ host }) => {
    const { unit, unitFile, program } = getFenceDaemonPaths(lab);
    const [text, hasProgram, key, { active, reload }] = await Promise.all([
      host.readFile(unitFile).then(decodeText),
      host.stat(program),
      host.stat(lab.fencing.key),
      readUnitState(host, unit),
    ]);
    if (text === undefined || !hasProgram) {
      const message = `the fence daemon is not set up on ${host.name}`;
      const observed = `${hasProgram ? unitFile : program} does not exist`;
      return brokenResult(observed, {
        name: 'daemon-not-set-up',
        message,
        fix: { message: 'set up the fence daemon', command: labUp },
      });
    }
    const missingOption = getDaemonListenArgs(lab).find((option) => !text.includes(` ${option} `));
    if (missingOption !== undefined || reload) {
      const observed =
        missingOption === undefined
          ? `systemd has not reloaded ${unitFile}`
          : `${unitFile} is missing ${missingOption}`;
      const message = `the fence daemon's settings do not match lab.yaml: ${observed}`;
      return brokenResult(observed, { name: 'daemon-settings-differ', message, fix: reconfigureDaemonFix });
    }
    if (active === 'active') return okResult(`${unit} is running`);
    if (!key) return brokenResult(`${unit} is ${active}`, keyMissingOnHostCause(lab));
    const isDaemonOutput = (line: string) => !line.includes(`${unit}.service`);
    const [, ...lines] =
      active === 'inactive' ? [] : await readDiagnosticOutput(host, unitJournalArgv(unit), isDaemonOutput);
    const detail = lines.length === 0 ? '' : `; last log line: ${lines.at(-1)?.trim() ?? ''}`;
    return brokenResult(`${unit} is ${active}`, {
      name: 'daemon-stopped',
      message: `the fence daemon is not running on ${host.name}${detail}`,
      fix: createCommandFix('start the fence daemon', host.name, ['systemctl', 'start', unit]),
    });
  });
