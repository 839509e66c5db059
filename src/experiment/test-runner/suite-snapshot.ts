import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { deleteSnapshot, listSnapshots, saveSnapshot } from '../../api/snapshot.ts';
import { withLabContext } from '../../labs/open.ts';
import type { Session } from '../../labs/session.ts';
import { loadLabConfig } from '../../labs/lab-file.ts';
import { readLastSuite, recordLastSuite } from '../../labs/last-suite.ts';
import { assertDefined } from '../../util/assert-defined.ts';
import { notifyHowToRestore } from '../run/saved-state.ts';
import { prepareToSave, saveFailureMessage } from './keep-user-state.ts';
import { rethrowAsStartError } from './resettable-cluster.ts';
import { type LabContext, toQuietContext } from '../../labs/context.ts';
import { getLabJournalPath } from '../../labs/registry.ts';

/*
 * An external runner, such as Vitest or pytest, does not tell lab which test is its last, and may kill lab after it.
 * The guests are therefore saved before its first test, but not restored. The user's own state is saved as
 * `before-tests-ID`, which lab never deletes. What an earlier suite left behind is saved as `between-tests-ID`.
 */

/** How many `between-tests-ID` snapshots are kept. */
const keptSnapshotCount = 5;

/** Identifies a suite by its process. PIDs are reused, so it includes the start time (proc_pid_stat(5), field 22). */
function getSuiteId(runnerPid: number): string {
  const stat = readFileSync(`/proc/${runnerPid}/stat`, 'utf8');
  const startTime = assertDefined(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19], 'a start time');
  return hash('sha256', `${hostname()} ${runnerPid} ${startTime}`).slice(0, 8);
}

/**
 * Decides how to save the guests before a suite's first test.
 * @param snapshots - the names of the lab's snapshots, oldest first
 * @returns undefined if the suite already has a snapshot, as when two suites take turns
 */
export function planSuiteSnapshot(id: string, isLeftBySuite: boolean, snapshots: readonly string[]) {
  if (snapshots.some((name) => name.endsWith(`-tests-${id}`))) return undefined;
  if (!isLeftBySuite) return { name: `before-tests-${id}`, outdated: [] };
  const earlier = snapshots.filter((name) => /^between-tests-[\da-f]{8}$/.test(name));
  return { name: `between-tests-${id}`, outdated: earlier.slice(0, 1 - keptSnapshotCount) };
}

async function saveAndPrune(context: LabContext, id: string, isLeftBySuite: boolean): Promise<void> {
  const snapshots = (await listSnapshots(context)).map(({ name }) => name);
  const plan = planSuiteSnapshot(id, isLeftBySuite, snapshots);
  if (!plan) return;
  await saveSnapshot(toQuietContext(context), plan.name);
  notifyHowToRestore(context.session, plan.name);
  for (const name of plan.outdated) await deleteSnapshot(toQuietContext(context), name);
}

/**
 * Saves the guests if this is a suite's first test. The session must hold the lab's lock.
 * @param runnerPid - a process that lives as long as the suite runs
 * @throws ClusterStartError
 */
export async function saveBeforeSuite(session: Session, runnerPid: number, yes?: boolean): Promise<void> {
  const id = getSuiteId(runnerPid);
  const journal = getLabJournalPath(loadLabConfig(session), session.env);
  const lastSuite = readLastSuite(journal);
  if (lastSuite === id) return;
  if (await prepareToSave(session, yes))
    await withLabContext(session, (context) => saveAndPrune(context, id, lastSuite !== undefined)).catch(
      rethrowAsStartError(session, saveFailureMessage),
    );
  recordLastSuite(journal, id);
}
