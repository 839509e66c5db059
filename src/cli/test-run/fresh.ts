import { spawn } from 'node:child_process';
import { hash } from 'node:crypto';
import type { Lab } from '../../lab/lab.ts';
import { BadInput, Interrupted, LabError } from '../../model/errors.ts';
import { labProgram } from '../called.ts';
import type { Context } from '../context.ts';
import { ended } from '../guests.ts';
import { chosenLab } from '../lab-file.ts';
import type { WhichLab } from '../options.ts';
import { openSnapshots, restoreSnapshot } from '../snapshots.ts';
import { readingLine } from '../reading-line.ts';
import { warnIfEmulated } from './emulated.ts';
import { runLab } from './program.ts';
import { record, type Recording } from './record.ts';
import { sharedConnections, type Surroundings, surroundingsOf } from './surroundings.ts';

/** A cluster as `lab up` made it. lab saves it as a snapshot, and restores it before each test. */
export interface FreshCluster extends Pick<Surroundings, 'env' | 'wrap'> {
  /** Begins to record what happens in the cluster. @param name the name of the report */
  record(name: string): Promise<Pick<Recording, 'directory' | 'end'>>;
}

/** The cluster did not start, so the test did not run. */
export class NotStarted extends LabError {
  override readonly exitCode = 3;
}

/** The name of the snapshot. It changes with lab.yaml, and with each file that lab.yaml names. */
function snapshotOf(lab: Lab): string {
  // A value with the method `read` is a file that lab.yaml names. Use its content.
  const text = JSON.stringify(lab, (_, value) =>
    typeof value?.read === 'function' ? value.read().toString('base64') : value,
  );
  return `test-${hash('sha256', text).slice(0, 12)}`;
}

/** The snapshots of earlier tests of this lab. */
export async function savedTests(): Promise<readonly string[]> {
  const endLine = readingLine.begin('local');
  try {
    return (await runLab(['snapshot', 'list'])).stdout.match(/^test-\w+/gm) ?? [];
  } catch {
    return []; // The host does not run yet. `lab up` follows, and reports any other cause.
  } finally {
    endLine();
  }
}

/** lab warns only once, also if there are several clusters. */
let warning: Promise<void> | undefined;

/**
 * Returns a function that restores the cluster as `lab up` made it. It throws BadInput if lab cannot save this lab.
 * @param start gets the name of the snapshot if the restore fails, or if the snapshot does not exist yet. It starts the cluster, and saves the snapshot
 * @param pause the shortest pause between two reads while the cluster starts, in milliseconds
 */
export function freshClusters(which: WhichLab, start = startFirst, pause?: number): () => Promise<FreshCluster> {
  let context: Context | undefined;
  const prepared = async (opened: Context): Promise<FreshCluster> => {
    // A test does not need the warning. If the host fails, the test reports that.
    await (warning ??= warnIfEmulated(opened).catch(() => undefined));
    const { env, wrap, calls } = await surroundingsOf(opened, which.env, await sharedConnections());
    return { env: { ...env, LAB_CALLS: calls }, wrap, record: (name) => record(opened, name, which.file, calls) };
  };
  return async () => {
    const name = snapshotOf(chosenLab(which));
    try {
      context ??= (await openSnapshots(which)).context;
      const restored = restoreSnapshot({ ...context, pause: pause ?? context.pause }, name, { quiet: true });
      const [code, cluster] = await Promise.all([restored, prepared(context)]);
      if (code === 0) return cluster;
    } catch (error) {
      if (error instanceof BadInput || error instanceof Interrupted) throw error;
      // lab could not restore the cluster. `lab up` repairs it, or tells what is wrong.
    }
    await start(name);
    context = (await openSnapshots(which)).context;
    return prepared(context);
  };
}

/** Starts the cluster with `lab up`, and saves it. @throws NotStarted */
async function startFirst(name: string): Promise<void> {
  // The commands use lab's stdin, because `lab up` may ask questions. Their output goes to stderr (2) or nowhere.
  const run = async (output: 'ignore' | 2, ...args: readonly string[]) =>
    (await ended(spawn(labProgram[0], [labProgram[1], ...args], { stdio: ['inherit', output, output] }))) === 0;
  const restore = (snapshot: string, output: 'ignore' | 2 = 2) => run(output, 'snapshot', 'restore', snapshot, '--yes');
  // Restore any earlier snapshot first, because a test may have damaged the cluster so that `lab up` fails.
  const [earlier] = await savedTests();
  if (earlier !== undefined) await restore(earlier, 'ignore');
  if (!(await run(2, 'up', '--brief'))) throw new NotStarted('the cluster did not start, so lab ran no test');
  const saved = await savedTests();
  for (const old of saved) if (old !== name) await run('ignore', 'snapshot', 'delete', old);
  // If the snapshot exists, its restore failed before. Try again, because `lab up` may have repaired the cause.
  if (!(await (saved.includes(name) ? restore(name) : run(2, 'snapshot', 'save', name))))
    throw new NotStarted('lab could not save the cluster, so it ran no test');
}
