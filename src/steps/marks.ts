import { filterAsync, flatMapAsync } from '../model/at-once.ts';
import { type Change, type CommandChange, command } from '../model/change.ts';
import { Foreign } from '../model/errors.ts';
import type { Reader } from '../model/host.ts';
import type { Lab } from '../config/lab.ts';
import { labsDirectory } from '../config/paths.ts';

/**
 * The mark on a file that lab made: an extended attribute with the lab's name (xattr(7)).
 * lab never changes or deletes a file without it. Text files have the mark in a comment instead (formats/seal.ts).
 *
 * Each value begins with the path of its file: `/guests/molly.img:lolcats`.
 * A mark counts only at this path, because `cp -a` copies it.
 * So a copy that somebody keeps is not lab's, but a disk that comes back from a snapshot is.
 */
const attributes = {
  /** The name of the lab that the file belongs to. */
  owner: 'user.cluster-lab',
  /** Set on an adopted file: the lab that it belonged to before, or `nobody`. `lab destroy` restores this owner. */
  before: 'user.cluster-lab-before',
  /** Set on a directory that a lab made. The last lab that uses the directory removes it. */
  directory: 'user.cluster-lab-directory',
};

/** The lab that makes files, and the foreign files that it may take over. */
export type Owner = Pick<Lab, 'name' | 'adopt'>;

type Attribute = keyof typeof attributes;

/** The change that marks a file. @param now where the file is now, if lab renames it to `path` afterwards */
export function mark(path: string, value: string, what: Attribute = 'owner', now = path): CommandChange {
  const why = {
    owner: `mark ${now} as lab ${value}'s`,
    before: `remember whose ${path} was: ${value}`,
    directory: `mark ${now} as made by lab`,
  };
  return command(['setfattr', '-n', attributes[what], '-v', `${path}:${value}`, now], { why: why[what] });
}

/** The value of a mark. Undefined if the file has none, or only the mark of another file. */
export async function markOn(host: Reader, path: string, what: Attribute = 'owner'): Promise<string | undefined> {
  const ran = await host.read(['getfattr', '--only-values', '--absolute-names', '-n', attributes[what], path]);
  // getfattr fails if the file or the mark is missing.
  // After any other failure, the file counts as foreign too, so lab leaves it alone.
  if (ran.code !== 0) return undefined;
  return ran.stdout.startsWith(`${path}:`) ? ran.stdout.slice(path.length + 1) : undefined;
}

/** Whether a regular file exists, and lacks the mark of this lab. */
export async function isForeignFile(host: Reader, path: string, lab: string): Promise<boolean> {
  const [stat, owner] = await Promise.all([host.stat(path), markOn(host, path)]);
  return stat?.kind === 'file' && owner !== lab;
}

/**
 * Checks that lab may use an existing file: the file belongs to this lab, or `--adopt` names it.
 * @returns the changes that adopt the file. [] if it already belongs to this lab
 * @throws Foreign
 */
export async function owned(host: Reader, path: string, { name, adopt = [] }: Owner): Promise<readonly Change[]> {
  const owner = await markOn(host, path);
  if (owner === name) return [];
  if (!adopt.includes(path)) throw foreign(path, owner, alsoAdopted(adopt, path));
  return [mark(path, owner ?? 'nobody', 'before'), mark(path, name)];
}

/**
 * The words after `--adopt` in a hint.
 * They repeat the names of this run, because a run that stops early adopts nothing.
 */
export const alsoAdopted = (names: Owner['adopt'] = [], name: string) => [...names, name].join(' --adopt ');

/**
 * The error if something that lab did not make is in the way.
 * @param adopt the name that the user can pass to `--adopt`
 * @param instead how the user can avoid it in lab.yaml
 */
export function foreign(
  what: string,
  owner: string | undefined,
  adopt: string,
  instead = 'name yours otherwise in lab.yaml',
): Foreign {
  const whose = owner === undefined ? 'lab did not make it' : `it belongs to the lab ${owner}`;
  return new Foreign(
    `${what} is there already, and ${whose}`,
    `move it away, ${instead}, or take it over: lab up --adopt ${adopt}`,
  );
}

/** The changes that return an adopted file. @param before the lab that it belonged to, or `nobody` */
function givenBack(path: string, before: string): readonly Change[] {
  const forget = (what: Attribute, why: string) => command(['setfattr', '-x', attributes[what], path], { why });
  return [
    before === 'nobody' ? forget('owner', `give ${path} back: lab did not make it`) : mark(path, before),
    forget('before', `forget that ${path} was adopted`),
  ];
}

/** The changes that remove the files with a lab's mark, and give adopted ones back. Other files stay. */
export const withoutMarked = (host: Reader, lab: string, paths: readonly string[]): Promise<readonly Change[]> =>
  flatMapAsync(paths, async (path) => {
    const [owner, before] = await Promise.all([markOn(host, path), markOn(host, path, 'before')]);
    if (owner !== lab) return [];
    return before === undefined ? [command(['rm', '-f', path], { destroys: path })] : givenBack(path, before);
  });

/** The name that a file has until lab has finished it. This name also shows which lab the file belongs to. */
export const unfinished = (path: string, lab: string): string => `${path}.${lab}-new`;

/**
 * The changes that make a file. The file gets its mark before its final name.
 * `mv -i` never replaces another file: if the name is in use, mv asks a question, gets no answer, and does nothing.
 * `mv -n` would be simpler, but Red Hat 5 does not have it.
 * @param write returns the changes that write a file under its temporary name
 */
export function newFile(path: string, lab: string, write: (fresh: string) => readonly Change[]): readonly Change[] {
  const fresh = unfinished(path, lab);
  return [...write(fresh), mark(path, lab, 'owner', fresh), command(['mv', '-i', fresh, path])];
}

/**
 * Makes the missing directories of a path.
 * Each gets its mark before its final name, so that the last lab that uses it can remove it.
 */
export async function missingDirectories(host: Reader, directory: string, lab: string): Promise<readonly Change[]> {
  // The directory of a lab needs no mark, because `lab destroy` removes it with everything in it.
  // It is made with the first file there.
  if (`${directory}/`.startsWith(`${labsDirectory}/`)) return [];
  const missing = await filterAsync(directoriesTo(directory), async (path) => !(await host.stat(path)));
  return missing.flatMap((path) => [
    command(['mkdir', '-p', unfinished(path, lab)]),
    mark(path, 'made', 'directory', unfinished(path, lab)),
    // Another run may have made the directory in between.
    command(['mv', '-i', '-T', unfinished(path, lab), path]),
  ]);
}

export const directoryOf = (path: string): string => path.slice(0, path.lastIndexOf('/')) || '/';

/** The directories on the way to this one, without `/`. For /etc/ssh: /etc and /etc/ssh. */
export function directoriesTo(directory: string): readonly string[] {
  const parts = directory.split('/').filter(Boolean);
  return parts.map((_, n) => `/${parts.slice(0, n + 1).join('/')}`);
}
