import { hash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { dirname, join } from 'node:path';
import { deleteSnapshot, listSnapshots, saveSnapshot } from '../../api/snapshot.ts';
import { type LabContext, toQuietContext, withLabContext } from '../../context/context.ts';
import type { Session } from '../../context/session.ts';
import { formatLabLocation } from '../../labs/host-location.ts';
import { loadLabConfig } from '../../labs/lab-file.ts';
import { journalPath, sshDirectoryPath } from '../../labs/registry.ts';
import { getLabStateDirectory } from '../../sandbox/machines.ts';
import { assertDefined } from '../../util/assert-defined.ts';
import { notifyHowToRestore } from '../run/saved-state.ts';
import { prepareToSave, saveFailureMessage } from './keep-user-state.ts';
import { rethrowAsStartError } from './resettable-cluster.ts';

/*
 * An external runner, such as Vitest or pytest, does not tell lab which test is its last, and may kill lab after it.
 * The guests are therefore saved before its first test, but not restored.
 */

const keptSnapshotCount = 5;
const namePattern = /^before-tests-[\da-f]{8}$/;

/** Names a snapshot after a process. PIDs are reused, so it includes the start time (proc_pid_stat(5), field 22). */
function getSuiteSnapshotName(runnerPid: number): string {
  const stat = readFileSync(`/proc/${runnerPid}/stat`, 'utf8');
  const startTime = assertDefined(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19], 'a start time');
  return `before-tests-${hash('sha256', `${hostname()} ${runnerPid} ${startTime}`).slice(0, 8)}`;
}

/** Returns the file that names the last suite. A suite that has created the lab has no snapshot to tell it by. */
function getLastSuitePath(session: Session): string {
  const lab = loadLabConfig(session);
  const journal = journalPath(getLabStateDirectory(lab.name, session.env), formatLabLocation(lab));
  return join(sshDirectoryPath(journal), 'last-suite');
}

async function saveAndPrune(context: LabContext, name: string): Promise<void> {
  const earlier = (await listSnapshots(context)).map((saved) => saved.name).filter((saved) => namePattern.test(saved));
  // Two suites may be taking turns.
  if (earlier.includes(name)) return;
  await saveSnapshot(toQuietContext(context), name);
  notifyHowToRestore(context.session, name);
  for (const old of earlier.slice(0, 1 - keptSnapshotCount)) await deleteSnapshot(toQuietContext(context), old);
}

/**
 * Saves the guests if this is a suite's first test. The session must hold the lab's lock.
 * @param runnerPid - a process that lives as long as the suite runs
 * @throws ClusterStartError
 */
export async function saveBeforeSuite(session: Session, runnerPid: number, yes?: boolean): Promise<void> {
  const name = getSuiteSnapshotName(runnerPid);
  const path = getLastSuitePath(session);
  if (existsSync(path) && readFileSync(path, 'utf8') === name) return;
  if (await prepareToSave(session, yes))
    await withLabContext(session, (context) => saveAndPrune(context, name)).catch(
      rethrowAsStartError(session, saveFailureMessage),
    );
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  writeFileSync(path, name);
}
