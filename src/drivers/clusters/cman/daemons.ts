import type { LabOnHost } from '../../../config/lab.ts';
import {
  brokenResult,
  type Problem,
  createDoctorCheck,
  type DoctorCheck,
  okResultIfAllResponded,
  readFromAllGuests,
} from '../../checks/check.ts';
import type { HostReader } from '../../../model/host.ts';
import { flatMapAsync } from '../../../util/async-arrays.ts';
import type { ClusterReader } from '../cluster-driver.ts';
import { labRestart } from '../../../model/hint.ts';

/* A node remains a member after fenced has died, so membership alone does not show that it can fence. */

/**
 * Returns the init script's report of a dead daemon, such as `fenced dead but pid file exists`.
 * @returns undefined if all daemons are running, or if cman has not finished starting
 */
export async function readDeadCmanDaemon(node: HostReader): Promise<string | undefined> {
  if (!(await node.stat('/var/lock/subsys/cman'))) return undefined;
  const { code, stdout } = await node.read(['service', 'cman', 'status']);
  // ccsd and corosync are checked first, so they stand for a cluster that is stopped altogether.
  return code === 0 ? undefined : /^(groupd|fenced|dlm_controld|gfs_controld) .*/m.exec(stdout)?.[0];
}

const toDeadDaemonCause = (node: string, report: string): Problem => ({
  name: 'cluster-daemon-dead',
  message: `a cluster daemon has died on ${node} (${report}), so the cluster may be unable to fence or recover`,
  fix: { message: 'restart the guests', command: labRestart },
});

/** Implements `ClusterReader.readProblems`. */
export const readCmanProblems: ClusterReader['readProblems'] = ({ on }, lab, _agents, members) =>
  flatMapAsync(
    lab.guests.filter(({ name }) => members.includes(name)),
    async ({ name }) => {
      const report = await readDeadCmanDaemon(on(name));
      return report === undefined
        ? []
        : [{ ...toDeadDaemonCause(name, report), area: 'fencing', severity: 'error' } as const];
    },
  );

/** Checks that no cluster daemon has died on a node. */
export const cmanDaemonsCheck = (lab: LabOnHost): DoctorCheck =>
  createDoctorCheck('cluster daemons', lab, async (readers) => {
    const { answers, silent } = await readFromAllGuests(lab, readers, readDeadCmanDaemon);
    const { guest, answer = '' } = answers.find((item) => item.answer !== undefined) ?? {};
    if (!guest) return okResultIfAllResponded(silent, 'no daemon has died');
    return brokenResult(`${guest.name}: ${answer}`, toDeadDaemonCause(guest.name, answer));
  });
