import {
  brokenResult,
  createRerunChaptersFix,
  type DoctorCheck,
  createDoctorCheck,
  type Fix,
  okResultIfAllResponded,
  readFromAllGuests,
} from '../checks/check.ts';
import type { LabOnHost } from '../../config/lab.ts';
import type { HostReader } from '../../model/host.ts';
import { chapterIds } from '../../model/ids.ts';
import type { ClusterView } from './view.ts';

export const startClusterFix = createRerunChaptersFix('start the cluster on all guests', chapterIds.cluster);

/**
 * Checks that the cluster configuration is identical on all guests. Only digests are read, because the files may
 * include a secret key.
 */
export const configInSyncCheck = (lab: LabOnHost, paths: readonly string[], fix: Fix): DoctorCheck =>
  createDoctorCheck('cluster configuration', lab, async (readers) => {
    const { answers, silent } = await readFromAllGuests(lab, readers, (guest) =>
      Promise.all(paths.map((path) => guest.digest(path))),
    );
    for (const [n, path] of paths.entries()) {
      const observed = answers.map(({ guest, answer }) => `${guest.name} ${answer[n]?.slice(0, 12) ?? 'missing'}`);
      const mismatch = answers.find(({ answer }) => answer[n] === undefined || answer[n] !== answers[0]?.answer[n]);
      if (!mismatch) continue;
      const problem = mismatch.answer[n] === undefined ? 'is missing' : 'differs';
      const message = `${path} ${problem} on ${mismatch.guest.name}`;
      return brokenResult(`${path}: ${observed.join(', ')}`, { name: 'cluster-configuration-differs', message, fix });
    }
    return okResultIfAllResponded(silent, `all nodes have the same ${paths.join(' and ')}`);
  });

/** Checks that every guest is running the cluster stack, has quorum and sees all other guests online. */
export const clusterRunningCheck = (
  lab: LabOnHost,
  readView: (guest: HostReader) => Promise<ClusterView | undefined>,
): DoctorCheck =>
  createDoctorCheck('cluster', lab, async (readers) => {
    const { answers, silent } = await readFromAllGuests(lab, readers, readView);
    const observed = answers.map(
      ({ guest, answer }) =>
        `${guest.name} ${answer ? `sees ${answer.online.join(' and ')}` : 'is not running the cluster stack'}`,
    );
    const findGuest = (matches: (state: ClusterView | undefined) => boolean) =>
      answers.find(({ answer }) => matches(answer))?.guest;
    // Report a stopped node first, because the other nodes can only see that it is missing.
    const stopped = findGuest((state) => !state);
    const inquorate = findGuest((state) => !state?.quorate);
    const isolated = findGuest((state) => lab.guests.some(({ name }) => !state?.online.includes(name)));
    const failWith = (name: string, message: string) =>
      brokenResult(observed.join(', '), { name, message, fix: startClusterFix });
    if (stopped) return failWith('cluster-stopped', `the cluster is not running on ${stopped.name}`);
    if (inquorate) return failWith('not-quorate', `${inquorate.name} does not have quorum`);
    if (isolated) return failWith('node-missing', `${isolated.name} cannot see all ${lab.guests.length} nodes`);
    return okResultIfAllResponded(silent, observed.join(', '), 'the cluster can fence failed nodes');
  });
