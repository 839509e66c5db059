import type { LabOnHost } from '../../config/lab.ts';
import type { NodesOnlyLab } from '../../config/nodes.ts';
import { readClusterProblems } from '../../drivers/cluster-health.ts';
import { describeProblems, listErrors } from '../../drivers/clusters/problems.ts';
import { getDrivers } from '../../drivers/index.ts';
import {
  brokenResult,
  createDoctorCheck,
  type DoctorCheck,
  okResult,
  readFromAllGuests,
  unknownResult,
} from '../../drivers/checks/check.ts';

export const healthLayer = 'health';

/** Reports the problems that `lab up`, `lab status` and `lab wait` would. */
export const clusterHealthCheck = (lab: LabOnHost & NodesOnlyLab): DoctorCheck =>
  createDoctorCheck(healthLayer, lab, async (readers) => {
    const { view, service } = getDrivers(lab).cluster;
    const { answers } = await readFromAllGuests(lab, readers, view);
    const member = answers.find(({ answer }) => answer ?? service);
    if (!member) return unknownResult('the cluster is not running on any guest');
    const problems = await readClusterProblems(
      lab,
      { ...readers, host: readers.on(member.guest.name) },
      { view: member.answer },
    );
    const errors = listErrors(problems);
    if (problems.length === 0) return okResult('no problems', 'the cluster is healthy');
    if (!errors[0]) return okResult(`only warnings: ${describeProblems(problems)}`);
    const { name, message, fix } = errors[0];
    return brokenResult(describeProblems(errors), { name, message, fix });
  });
