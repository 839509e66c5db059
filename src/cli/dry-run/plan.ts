import { posix } from 'node:path';
import type { BasicChange, Change, NewFile } from '../../model/change.ts';
import type { DryRunFacts, StepEvent } from '../../model/event.ts';
import type { HostName } from '../../model/host.ts';
import { workDirectory } from '../../model/mark.ts';
import type { Outline } from '../reporters/words.ts';

/** All that the screen of a dry run is made of. */
export interface DryRun extends DryRunFacts {
  readonly outline: Outline;
  readonly steps: readonly StepEvent[];
}

/** A change as people know it: on its host, and with the final name of its file. */
export type ShownAs = BasicChange & { readonly on: HostName };

/** The changes of a step that people read, and the number of those that only serve lab. */
export interface SortedStep {
  readonly step: StepEvent;
  readonly shown: readonly ShownAs[];
  readonly folded: number;
}

export const isGuest = (host: HostName, { guests }: DryRun): boolean => guests.some(({ name }) => name === host);

/** The paths that a command for files changes. None for any other command, because lab cannot tell. */
function pathsChangedBy([program, ...args]: readonly string[]): readonly string[] {
  const paths = args.filter((word) => word.startsWith('/'));
  if (program === 'dd') return args.flatMap((word) => /^of=(.+)/.exec(word)?.[1] ?? []);
  if (program === 'cp' || program === 'ln' || (program === 'install' && !args.includes('-d'))) return paths.slice(-1);
  return ['install', 'mkdir', 'chmod', 'mv', 'rm', 'rmdir', 'ssh-keygen'].includes(program ?? '') ? paths : [];
}

/** The paths that a change writes. None if lab cannot tell. */
export function pathsOf(change: BasicChange): readonly string[] {
  if (change.is === 'file') return [change.path];
  if (change.is === 'wait') return [];
  if (change.is === 'act') return change.makes?.startsWith('/') ? [change.makes] : [];
  return pathsChangedBy(change.argv);
}

const isBelow = (path: string, directory: string) => `${posix.normalize(path)}/`.startsWith(`${directory}/`);

/** Whether only lab uses a path: it is in lab's own directory, in one of its work directories, or /run/lab-…. */
export const isLabsOwn = (path: string, { directory, sandbox, outline }: DryRun): boolean =>
  [directory, sandbox?.directory].some((own) => own !== undefined && isBelow(path, own)) ||
  [workDirectory('', outline.lab), '/work-of-lab'].some((work) => `${path}/`.includes(`${work}/`)) ||
  path.startsWith('/run/lab-');

/** Whether a change must always appear: a change to something that exists, a loss, a package, a start or a stop. */
export function isNeverFolded(change: BasicChange): boolean {
  if (change.is === 'wait') return false;
  if (change.destroys !== undefined) return true;
  if (change.is === 'file') return change.before !== undefined;
  const isService = change.is === 'command' && (change.before !== undefined || serviceIn(change.argv) !== undefined);
  return isService || [change.installs, change.starts, change.stops].some((effect) => effect !== undefined);
}

/** The services that a command starts, stops or restarts. */
export function serviceIn([program, ...args]: readonly string[]) {
  const [first = '', ...others] = args.filter((word) => !word.startsWith('-'));
  if (program === 'killall') return { verb: 'stop', names: [first, ...others] };
  // service(8) takes the name first, and systemctl(1) the verb.
  const found = new Map([
    ['service', { verb: others[0] ?? '', names: [first] }],
    ['systemctl', { verb: first, names: others }],
  ]).get(program ?? '');
  return found && ['start', 'stop', 'restart'].includes(found.verb) ? found : undefined;
}

/** The commands of a new file, as if they wrote it under its final name. */
function written(file: NewFile): readonly BasicChange[] {
  const changes = file
    .write(file.path)
    .flatMap((change: Change) => (change.is === 'new' ? written(change) : { ...change, partOf: file }));
  const last = changes.at(-1);
  if (!last || last.is === 'wait' || file.destroys === undefined) return changes;
  return [...changes.slice(0, -1), { ...last, destroys: file.destroys }];
}

/** Sorts the changes of a step by their paths. Waits are left out, because they change nothing. */
export function sortedStep(step: StepEvent, plan: DryRun): SortedStep {
  const changes = step.changes.filter((change) => change.is !== 'wait');
  const known = changes.flatMap((change, n): BasicChange | readonly BasicChange[] => {
    if (!change.partOf) return change;
    return changes[n - 1]?.partOf === change.partOf
      ? []
      : written(change.partOf).map((part) => ({ on: change.on, ...part }));
  });
  // lab collects the files for the disk of a guest in its own directory. People look for them in the guest.
  const disk = plan.guests
    .map(({ name }) => ({ name, root: `${plan.directory}/disks/${name}` }))
    .find(({ root }) => known.flatMap(pathsOf).some((path) => isBelow(path, root)));
  const outside = known.flatMap((change): ShownAs | [] => {
    const paths = pathsOf(change);
    const on = disk?.name ?? ('on' in change ? change.on : undefined) ?? step.host;
    if (disk && paths.some((path) => path.startsWith(`${disk.root}/`))) return { ...inGuest(change, disk.root), on };
    const isOwn = paths.length > 0 && paths.every((path) => isLabsOwn(path, plan));
    const isCopy = change.is === 'file' && change.from !== undefined;
    // lab rewrites its notes, such as its copy of lab.yaml, after each edit of the lab.
    const isNote =
      change.is === 'file' && posix.dirname(change.path) === plan.directory && !change.destroys && !change.byHand;
    return isNote || (isOwn && !isCopy && !isNeverFolded(change)) ? [] : { ...change, on };
  });
  // lab builds a sandbox in its own directory, mostly with scripts. The titles of these steps stand for the rest.
  const isTelling = (change: ShownAs) => isNeverFolded(change) || ('makes' in change && change.makes !== undefined);
  const shown = step.chapter === 'sandbox' ? outside.filter(isTelling) : outside;
  return { step, shown, folded: changes.length - shown.length };
}

/** A change to a file below `root`, with the path that the file has in the guest. A copy shows no content. */
function inGuest(change: BasicChange, root: string): BasicChange {
  const path = pathsOf(change).join().slice(root.length);
  if (change.is === 'file') return { ...change, path };
  const nothing = new Uint8Array();
  const before = change.is === 'command' && change.before !== undefined ? nothing : undefined;
  return { is: 'file', path, mode: 0, before, after: nothing, secret: true };
}
