import { existsSync } from 'node:fs';
import { driversFor } from '../../drivers/index.ts';
import { largeAbove } from '../../lab/nodes.ts';
import { badInput } from '../../model/errors.ts';
import { memoryOf } from '../../sandbox/box/machine.ts';
import { type BoxPaths, furtherBox, furtherState } from '../../sandbox/box/paths.ts';
import { openContext } from '../context.ts';
import type { WhichLab } from '../options.ts';
import { labOfBoxes } from '../places/sandbox.ts';
import { counted, tidy } from '../../model/text.ts';
import { showHosts } from '../where.ts';
import { NotStarted } from './fresh.ts';
import { runLab } from './program.ts';

/*
 * `lab test --jobs 4` uses four clusters. The first one is the cluster of `lab up`. Each further one is the same lab with another
 * XDG_STATE_HOME, so it has a box of its own. Boxes cannot reach each other, so all clusters have the same names and addresses.
 */

/** A further cluster. Its `env` names its directory. */
interface FurtherLab extends WhichLab {
  readonly env: NodeJS.ProcessEnv;
  readonly box: BoxPaths;
}

/**
 * The clusters beside the first one. There are fewer than `jobs - 1` if the memory is not enough.
 * @throws BadInput if the lab is not in a sandbox on this machine
 */
export async function furtherLabs(which: WhichLab, jobs: number): Promise<readonly FurtherLab[]> {
  if (jobs <= 1) return [];
  const { lab, sandbox } = await openContext(which);
  if (!sandbox || sandbox.machine.login)
    throw badInput(
      '--jobs',
      `found the host ${showHosts(lab)}, and lab makes further clusters only on the machine that runs it`,
      'leave out --jobs; or run lab on that machine, with --host sandbox',
    );
  const possible = Math.max(1, Math.floor(process.availableMemory() / 2 ** 20 / memoryOf(labOfBoxes(lab))));
  if (possible < jobs)
    process.stderr.write(`lab: the free memory is enough for ${counted(possible, 'cluster')}, not for ${jobs}\n`);
  return Array.from({ length: Math.min(jobs, possible) - 1 }, (_, n) => {
    const cluster = String(n + 2);
    // Without LAB_HYPERVISOR, a new cluster would not get the hypervisor of the first one.
    const env = {
      ...process.env,
      XDG_STATE_HOME: furtherState(sandbox, cluster),
      LAB_HYPERVISOR: lab.hypervisor,
      // Marks all programs of this run, so that none outlives lab (alone.ts).
      LAB_JOB: String(process.pid),
    };
    return { ...which, hypervisor: lab.hypervisor, env, box: furtherBox(lab.name, sandbox, cluster) };
  });
}

/**
 * Further clusters that boot while a test runs on another one. Empty if the guests are machines, which need no boot, or if a spare would take
 * longer to start than it saves.
 */
export async function spareLabs(which: WhichLab, runs: number): Promise<readonly FurtherLab[]> {
  // Only tests have LAB_SEED. The `lab test` that runs such a test may use the spares already.
  if (runs < 5 || process.env.LAB_SEED !== undefined) return [];
  const { lab, sandbox } = await openContext(which);
  const boots = driversFor(lab).hypervisor.snapshots?.(lab).boots;
  // A large cluster that boots would slow the test down.
  if (!boots || !sandbox || sandbox.machine.login || lab.guests.length > largeAbove) return [];
  return furtherLabs(which, runs < 20 ? 2 : 3);
}

/**
 * Starts a further cluster from its snapshot. If that fails, makes the cluster anew, because nobody keeps data there.
 * @param snapshot its name
 * @throws NotStarted
 */
export async function startFurther({ env, box }: FurtherLab, snapshot: string): Promise<void> {
  const lab = (...args: readonly string[]) => runLab(args, env);
  // --yes, because `lab test` has asked for the files outside the project already.
  const up = (...args: readonly string[]) => lab('up', '--yes', ...args);
  if (existsSync(box.state)) {
    try {
      // The box is off since the last `lab test`. Chapter 7 starts the fencing daemon in it.
      await up('--only', 'sandbox', '--only', '7');
      await lab('snapshot', 'restore', snapshot, '--yes');
      return;
    } catch {
      // lab.yaml has changed, or an earlier run was killed while it made the cluster.
    }
  }
  try {
    await lab('destroy', '--yes');
    await up();
    await lab('snapshot', 'save', snapshot);
  } catch (error) {
    const { message } = error as Error;
    const lastLines = tidy(message).split('\n').slice(-15).join('\n  ');
    throw new NotStarted(`a further cluster did not start:\n  ${lastLines}`);
  }
}
