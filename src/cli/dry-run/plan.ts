import { posix } from 'node:path';
import { parseOwnershipMarker } from '../../formats/ownership-marker.ts';
import { type BasicChange, decodeText, type NewFileChange } from '../../model/change.ts';
import type { DryRunFacts, StepEvent } from '../../model/event.ts';
import type { HostName } from '../../model/host.ts';
import { getWorkDirectoryPath } from '../../model/marker.ts';
import type { RunOutlineEvent } from '../reporters/format.ts';
import { hostsChapterId } from '../../model/ids.ts';

/** Everything needed to display a dry run. */
export interface DryRunPlan extends DryRunFacts {
  readonly outline: RunOutlineEvent;
  readonly steps: readonly StepEvent[];
}

/**
 * A change as presented to the user: attributed to the host it affects, and with final instead of temporary paths.
 */
export type DisplayedChange = BasicChange & { readonly on: HostName };

/** A step with its visible changes and a count of its hidden bookkeeping changes. */
export interface DisplayedStep {
  readonly step: StepEvent;
  readonly visible: readonly DisplayedChange[];
  readonly hiddenCount: number;
}

export const isGuestInPlan = (host: HostName, { guests }: DryRunPlan): boolean =>
  guests.some(({ name }) => name === host);

/** Returns the paths that a known file utility modifies. Empty for other commands, whose effects are unknown. */
function listCommandTargets([program, ...args]: readonly string[]): readonly string[] {
  const paths = args.filter((word) => word.startsWith('/'));
  if (program === 'dd') return args.flatMap((word) => /^of=(.+)/.exec(word)?.[1] ?? []);
  if (program === 'cp' || program === 'ln' || (program === 'install' && !args.includes('-d'))) return paths.slice(-1);
  return ['find', 'install', 'mkdir', 'chmod', 'mv', 'rm', 'rmdir', 'ssh-keygen'].includes(program ?? '') ? paths : [];
}

/** Returns the paths that a change modifies. Empty if they are unknown. */
export function listChangedPaths(change: BasicChange): readonly string[] {
  if (change.is === 'file') return [change.path];
  if (change.is === 'wait') return [];
  if (change.is === 'act') return change.creates?.startsWith('/') ? [change.creates] : [];
  return listCommandTargets(change.argv);
}

const isBelow = (path: string, directory: string) => `${posix.normalize(path)}/`.startsWith(`${directory}/`);

/** Whether a path is internal to lab: in its state directory, in a work directory, or matching /run/lab-*. */
export const isLabInternalPath = (path: string, { directory, sandbox, outline }: DryRunPlan): boolean =>
  [directory, sandbox?.directory].some((root) => root !== undefined && isBelow(path, root)) ||
  [getWorkDirectoryPath('', outline.lab), '/work-of-lab'].some((work) => `${path}/`.includes(`${work}/`)) ||
  path.startsWith('/run/lab-');

/** Whether a change must never be hidden: an edit, a destructive change, a package install, a start or a stop. */
export function isAlwaysShown(change: BasicChange): boolean {
  if (change.is === 'wait') return false;
  if (change.destroys !== undefined) return true;
  if (change.is === 'file') return change.before !== undefined;
  const isService =
    change.is === 'command' && (change.before !== undefined || parseServiceCommand(change.argv) !== undefined);
  return isService || [change.installs, change.starts, change.stops].some((effect) => effect !== undefined);
}

/**
 * Whether a change replaces a file that lab generated, and that nobody else has edited. Its diff would only restate
 * an edit to lab.yaml.
 */
export function isGeneratedEdit(change: BasicChange): boolean {
  if ((change.is !== 'file' && change.is !== 'command') || !change.before || change.destroys) return false;
  if (change.is === 'command') return change.isGenerated === true;
  return !change.manualEdit && (change.isGenerated ?? parseOwnershipMarker(decodeText(change.before)) !== undefined);
}

/** Parses a command that starts, stops or restarts services. Returns undefined for any other command. */
export function parseServiceCommand([program, ...args]: readonly string[]) {
  const [first = '', ...others] = args.filter((word) => !word.startsWith('-'));
  if (program === 'killall') return { verb: 'stop', names: [first, ...others] };
  // service(8) takes the name first; systemctl(1) takes the verb first.
  const found = new Map([
    ['service', { verb: others[0] ?? '', names: [first] }],
    ['systemctl', { verb: first, names: others }],
  ]).get(program ?? '');
  return found && ['start', 'stop', 'restart'].includes(found.verb) ? found : undefined;
}

/** Expands a new file into the changes that create it, as if they wrote directly to its final path. */
function expandNewFile(file: NewFileChange): readonly BasicChange[] {
  const changes = file
    .write(file.path)
    .flatMap((change) => (change.is === 'new' ? expandNewFile(change) : { ...change, partOf: file }));
  const last = changes.at(-1);
  if (!last || last.is === 'wait' || file.destroys === undefined) return changes;
  return [...changes.slice(0, -1), { ...last, destroys: file.destroys }];
}

/** Splits a step's changes into visible and hidden ones, based on their paths. Waits are dropped. */
export function toDisplayedStep(step: StepEvent, plan: DryRunPlan): DisplayedStep {
  const changes = step.changes.filter((change) => change.is !== 'wait');
  const expanded = changes.flatMap((change, n): BasicChange | readonly BasicChange[] => {
    if (!change.partOf) return change;
    return changes[n - 1]?.partOf === change.partOf
      ? []
      : expandNewFile(change.partOf).map((part) => ({ on: change.on, ...part }));
  });
  // Files for a guest's disk are staged in the state directory. Show them under their paths in the guest.
  const disk = plan.guests
    .map(({ name }) => ({ name, root: `${plan.directory}/disks/${name}` }))
    .find(({ root }) => expanded.flatMap(listChangedPaths).some((path) => isBelow(path, root)));
  const external = expanded.flatMap((change): DisplayedChange | [] => {
    const paths = listChangedPaths(change);
    const on = disk?.name ?? ('on' in change ? change.on : undefined) ?? step.host;
    if (disk && paths.some((path) => path.startsWith(`${disk.root}/`)))
      return { ...toGuestChange(change, disk.root), on };
    const isInternal = paths.length > 0 && paths.every((path) => isLabInternalPath(path, plan));
    const isCopy = change.is === 'file' && change.from !== undefined;
    // State files, such as the stored copy of lab.yaml, are rewritten whenever the lab config changes.
    const isStateFile =
      change.is === 'file' && posix.dirname(change.path) === plan.directory && !change.destroys && !change.manualEdit;
    const isBookkeeping = isInternal && (isGeneratedEdit(change) || (!isCopy && !isAlwaysShown(change)));
    return isStateFile || isBookkeeping ? [] : { ...change, on };
  });
  // The sandbox is built in lab's own directory, mostly by scripts. Step titles stand in for the hidden changes.
  const isSignificant = (change: DisplayedChange) =>
    isAlwaysShown(change) || ('creates' in change && change.creates !== undefined);
  const visible = step.chapter === hostsChapterId ? external.filter(isSignificant) : external;
  return { step, visible, hiddenCount: changes.length - visible.length };
}

/** Maps a change staged under `root` to its path in the guest. The content of copied files is not shown. */
function toGuestChange(change: BasicChange, root: string): BasicChange {
  const path = listChangedPaths(change).join().slice(root.length);
  if (change.is === 'file') return { ...change, path };
  const nothing = new Uint8Array();
  const before = change.is === 'command' && change.before !== undefined ? nothing : undefined;
  return { is: 'file', path, mode: 0, before, after: nothing, secret: true };
}
