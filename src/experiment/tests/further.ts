import { existsSync } from 'node:fs';
import { beforeRestore } from '../../../recipes/runs/up.ts';
import { type Context, withContext } from '../../context/context.ts';
import { destroyLab } from '../../api/destroy.ts';
import { labOfBoxes } from '../../context/places/sandbox.ts';
import { notify, quietly, type Session } from '../../context/session.ts';
import { restoreSnapshot, saveSnapshot } from '../../api/snapshot.ts';
import { bringUp } from '../../api/up.ts';
import { showHosts } from '../../labs/where.ts';
import { driversFor } from '../../drivers/index.ts';
import { largeAbove } from '../../config/nodes.ts';
import { badInput } from '../../model/errors.ts';
import { counted, indented, tidy } from '../../model/text.ts';
import { memoryOf } from '../../sandbox/box/machine.ts';
import { type BoxPaths, furtherBox, furtherState } from '../../sandbox/box/paths.ts';
import { isInTest } from './alone.ts';
import { bootsAtRestore, isFailure, NotStarted } from './fresh.ts';
import { hostPaths } from '../../config/paths.ts';
import { certain } from '../../model/certain.ts';
import { mustRun } from '../../model/must-run.ts';
import { sh } from '../../model/sh.ts';
import copyBox from '../../sandbox/box/copy-box.sh';
import { withOwnMounts } from '../../sandbox/namespaces.ts';

/*
 * `lab test --jobs 4` and `lab check --jobs 4` use four clusters. The first one is the cluster of `lab up`.
 * Each further one is the same lab with another XDG_STATE_HOME, so it has a box of its own.
 * Boxes cannot reach each other, so all clusters have the same names and addresses.
 */

export interface FurtherLab {
  readonly session: Session;
  readonly box: BoxPaths;
}

/**
 * The clusters beside the first one. There are fewer than `jobs - 1` if the memory is not enough.
 * @throws BadInput if the lab is not in a sandbox on this machine
 */
export const furtherLabs = async (session: Session, jobs: number): Promise<readonly FurtherLab[]> =>
  jobs <= 1 ? [] : withContext(session, (context) => Promise.resolve(labsBeside(context, jobs)));

/**
 * Further clusters that boot while a test runs on another one.
 * Empty if the guests are machines, which need no boot, or if a spare would take longer to start than it saves.
 */
export async function spareLabs(session: Session, runs: number): Promise<readonly FurtherLab[]> {
  // The `lab test` that has started this process may use the spares already.
  if (runs < 5 || isInTest()) return [];
  return withContext(session, (context) => {
    const { lab, sandbox } = context;
    const boots = driversFor(lab).hypervisor.snapshots?.(lab).boots;
    // A large cluster that boots would slow the test down.
    const helps = boots && sandbox && !sandbox.machine.login && lab.guests.length <= largeAbove;
    return Promise.resolve(helps ? labsBeside(context, runs < 20 ? 2 : 3) : []);
  });
}

/**
 * As `furtherLabs`, for an open lab.
 * @param prefix begins the names of their directories
 */
export function labsBeside({ session, lab, sandbox }: Context, jobs: number, prefix = ''): readonly FurtherLab[] {
  if (!sandbox || sandbox.machine.login)
    throw badInput(
      '--jobs',
      `found the host ${showHosts(lab)}, and lab makes further clusters only on the machine that runs it`,
      'leave out --jobs; or run lab on that machine, with --host sandbox',
    );
  const possible = Math.max(1, Math.floor(process.availableMemory() / 2 ** 20 / memoryOf(labOfBoxes(lab))));
  if (possible < jobs)
    notify(session, `the free memory is enough for ${counted(possible, 'cluster')}, not for ${jobs}`);
  return Array.from({ length: Math.min(jobs, possible) - 1 }, (_, n) => {
    const cluster = `${prefix}${n + 2}`;
    const env = { ...process.env, XDG_STATE_HOME: furtherState(sandbox, cluster) };
    // Without `hypervisor`, a new cluster would not get that of the first one.
    const further = { ...quietly(session), hypervisor: lab.hypervisor, env };
    return { session: further, box: furtherBox(lab.name, sandbox, cluster) };
  });
}

/**
 * Starts a further cluster from its snapshot. If that fails, makes the cluster anew, because nobody keeps data there.
 * @throws NotStarted
 */
export async function startFurther({ session, box }: FurtherLab, snapshot: string): Promise<void> {
  // `lab test` has asked for the files outside the project already.
  const yes = { yes: true };
  if (existsSync(box.state)) {
    try {
      // The box is off since the last `lab test`.
      await bringUp(session, { ...yes, only: beforeRestore });
      await restoreSnapshot(session, snapshot, yes);
      return;
    } catch (error) {
      // lab.yaml has changed, or an earlier run was killed while it made the cluster.
      if (!isFailure(error)) throw error;
    }
  }
  try {
    await destroyLab(session, yes);
    await bringUp(session, yes);
    await saveSnapshot(session, snapshot);
    if (bootsAtRestore(session)) await restoreSnapshot(session, snapshot, yes);
  } catch (error) {
    if (!isFailure(error)) throw error;
    throw new NotStarted(`a further cluster did not start:\n${indented(tidy(error.message), 2)}`);
  }
}

/**
 * Copies the box of the first cluster, and starts the copy. The copy has all files that people changed by hand.
 * Its guests come with the restore of the snapshot.
 * @param first a sandbox with containers
 * @throws LabError
 */
export async function copyFirst(first: Context, { session, box }: FurtherLab, snapshot: string): Promise<void> {
  const { state, machine } = certain(first.sandbox, 'a sandbox');
  const copy = sh(copyBox, state, box.state, hostPaths(first.lab).snapshots, snapshot);
  await mustRun(first.hosts.host(machine.name), withOwnMounts(machine, copy));
  await bringUp(session, { yes: true, only: beforeRestore });
}
