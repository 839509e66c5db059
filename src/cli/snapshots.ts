import { clocksSet } from '../../recipes/more/clocks.ts';
import { driversFor } from '../drivers/index.ts';
import { unfinishedRestore } from '../facts/unfinished-restore.ts';
import type { Lab } from '../lab/lab.ts';
import { badInput, ifReachable } from '../model/errors.ts';
import type { Snapshots } from '../model/snapshots.ts';
import { type Context, openContext } from './context.ts';
import { labOfBoxes } from './places/sandbox.ts';
import { type RunChoices, runChapters } from './run.ts';

export const bad = (message: string, hint: string) => badInput('lab snapshot', message, hint);

/** The lab whose guests are in a snapshot. With Xen in a sandbox, its only guest is the dom0, which contains all guests of the user. */
const savedLab = ({ lab, sandbox }: Context): Lab => (sandbox ? labOfBoxes(lab) : lab);

/** @throws BadInput if lab cannot save this lab */
function snapshotsOf(context: Context): Snapshots {
  if (context.lab.hosts.length > 1)
    throw bad('found a lab with several hosts: lab cannot save them at one point in time', 'use a lab with one host');
  const lab = savedLab(context);
  const snapshots = driversFor(lab).hypervisor.snapshots?.(lab);
  if (snapshots) return snapshots;
  throw bad(
    'found a Xen host that is not a sandbox: memory, domains and disks cannot be saved at one point in time there',
    'lab down, and then copy the disks of all guests and the shared ones together; or work in a sandbox: --host sandbox',
  );
}

/** Opens a lab, and lists its snapshots. @throws BadInput if `name` is none of them, or lab cannot save this lab */
export async function openSnapshots(options: RunChoices, name?: string) {
  const context = await openContext(options);
  const snapshots = snapshotsOf(context);
  const existing = await snapshots.list((host) => context.hosts.host(host));
  const names = existing.map((one) => one.name);
  if (name !== undefined && !names.includes(name))
    throw bad(
      `there is no snapshot ${name}`,
      `the snapshots are: ${names.join(', ') || 'none; lab snapshot save NAME'}`,
    );
  return { context, snapshots, existing };
}

/** The steps that a restore leaves out, because the guests must be as they were saved, whatever lab.yaml says now. */
const comparesWithLabFile = /^(6\.define-|6\.verify-|6\.setup-|9\.nodes-|9\.former$|resources\.applied$)/;

/** Takes a lab back to a snapshot. @returns the exit code */
export async function restoreSnapshot(context: Context, name: string, options: RunChoices): Promise<number> {
  const { restore, boots } = snapshotsOf(context);
  const restoreStep = restore(name);
  const command = `lab snapshot restore ${name}`;
  // Guests whose memory was saved go on with the time of the snapshot. Guests that boot read the right time.
  const clocks = boots ? [] : clocksSet(context.lab, restoreStep);
  const chapter = { id: 'snapshot', title: 'Go back', nodes: [restoreStep, ...clocks] };
  const code = await runChapters(context, [chapter], { ...options, yes: true }, command);
  if (!boots || code !== 0 || options.dryRun) return code;
  // The snapshot has no memory. So boot the guests (chapter 6), start the cluster (chapters 7 and 9), and wait for the user's resources.
  const chapters = context
    .chapters()
    .filter(({ id }) => ['6', '7', '9', 'resources'].includes(id))
    .map((one) => ({ ...one, nodes: one.nodes.filter(({ id }) => !comparesWithLabFile.test(id)) }));
  return runChapters(context, chapters, { ...options, yes: true, brief: true }, command);
}

/** The name of the snapshot whose restore was interrupted. */
export function interruptedRestore(context: Context): Promise<string | undefined> {
  const lab = savedLab(context);
  return ifReachable(() => unfinishedRestore(context.hosts.host(lab.firstHost.name), lab));
}
