import { filterAsync, flatMapAsync } from '../util/async-arrays.ts';
import { $, type Change, command } from '../model/change.ts';
import { UnmanagedObjectError } from '../model/errors.ts';
import type { HostReader } from '../model/host.ts';
import { setMarkerCommand, markerXattrNames, type MarkerKind } from '../model/marker.ts';
import type { Lab } from '../config/lab.ts';
import { HOST_LABS_DIRECTORY } from '../config/paths.ts';
import { advise, labUpAdopting } from '../model/hint.ts';

/** The lab that owns newly created files, and the unmanaged files that it may adopt. */
export type OwningLab = Pick<Lab, 'name' | 'adopt'>;

/**
 * Reads a marker from a file's extended attributes.
 * @returns undefined if there is no marker or it was written for a different path
 */
export async function readOwnershipXattr(
  host: HostReader,
  path: string,
  kind: MarkerKind = 'owner',
): Promise<string | undefined> {
  const result = await host.read(['getfattr', '--only-values', '--absolute-names', '-n', markerXattrNames[kind], path]);
  // getfattr fails if the file or marker is missing. Any other failure also makes the file count as unmanaged, so
  // it is left alone.
  if (result.code !== 0) return undefined;
  return result.stdout.startsWith(`${path}:`) ? result.stdout.slice(path.length + 1) : undefined;
}

/** Returns whether a regular file exists without this lab's ownership marker. */
export async function isUnmanagedFile(host: HostReader, path: string, lab: string): Promise<boolean> {
  const [stat, owner] = await Promise.all([host.stat(path), readOwnershipXattr(host, path)]);
  return stat?.kind === 'file' && owner !== lab;
}

/**
 * Checks that an existing file belongs to this lab or was passed to `--adopt`.
 * @returns the changes that adopt the file, or an empty list if the lab already owns it
 * @throws UnmanagedObjectError otherwise, with `alternative` in its hint
 */
export async function planFileAdoption(
  host: HostReader,
  path: string,
  { name, adopt = [] }: OwningLab,
  alternative?: string,
): Promise<readonly Change[]> {
  const owner = await readOwnershipXattr(host, path);
  if (owner === name) return [];
  if (!adopt.includes(path)) throw createUnmanagedError(path, owner, listNamesToAdopt(adopt, path), alternative);
  return [setMarkerCommand(path, owner ?? 'nobody', 'before'), setMarkerCommand(path, name)];
}

/** Lists the names to adopt in a hint. Those of the current run are repeated, since it stops before adopting any. */
export const listNamesToAdopt = (names: OwningLab['adopt'] = [], name: string): readonly string[] => [...names, name];

/**
 * Creates the error for an unmanaged object that is in the way.
 * @param adopt - the names to pass to `--adopt`
 * @param alternative - how to avoid the conflict by changing lab.yaml
 */
export function createUnmanagedError(
  what: string,
  owner: string | undefined,
  adopt: readonly string[],
  alternative = 'choose a different name in lab.yaml',
): UnmanagedObjectError {
  const ownership = owner === undefined ? 'was not created by lab' : `belongs to another lab (${owner})`;
  return new UnmanagedObjectError(
    `${what} already exists and ${ownership}`,
    advise(`move it out of the way or ${alternative}; to adopt ${what} instead, run: `, labUpAdopting(adopt)),
    owner === undefined ? { what, adopt, instead: alternative } : undefined,
  );
}

/**
 * Returns the changes that hand an adopted file back.
 * @param previousOwner - the lab that it belonged to, or `nobody`
 */
function planRelease(path: string, previousOwner: string): readonly Change[] {
  const removeMarker = (kind: MarkerKind, why: string) =>
    command(['setfattr', '-x', markerXattrNames[kind], path], { why });
  return [
    previousOwner === 'nobody'
      ? removeMarker('owner', `remove the ownership marker from adopted file ${path}`)
      : setMarkerCommand(path, previousOwner),
    removeMarker('before', `remove the adoption marker from ${path}`),
  ];
}

/** Returns the changes that remove the files a lab created and release those it adopted. Other files are kept. */
export const planOwnedFilesRemoval = (
  host: HostReader,
  lab: string,
  paths: readonly string[],
): Promise<readonly Change[]> =>
  flatMapAsync(paths, async (path) => {
    const [owner, previousOwner] = await Promise.all([
      readOwnershipXattr(host, path),
      readOwnershipXattr(host, path, 'before'),
    ]);
    if (owner !== lab) return [];
    return previousOwner === undefined
      ? [command(['rm', '-f', path], { destroys: path })]
      : planRelease(path, previousOwner);
  });

/**
 * Returns the changes that create a directory and any missing parents. Each is given an ownership marker so that
 * the last lab to use it can remove it.
 * @param mkdirCommand - returns the command that creates one directory
 */
export async function planMissingDirectories(
  host: HostReader,
  directory: string,
  lab: string,
  mkdirCommand = (path: string): Change => $`mkdir -p ${path}`,
): Promise<readonly Change[]> {
  // A lab's state directory needs no marker, because `lab destroy` removes it recursively. It is created when the
  // first file is written to it.
  if (`${directory}/`.startsWith(`${HOST_LABS_DIRECTORY}/`)) return [];
  const missing = await filterAsync(listPathPrefixes(directory), async (path) => !(await host.stat(path)));
  return missing.map((path) => ({
    is: 'new',
    path,
    lab,
    isDirectory: true,
    write: (tempPath) => [mkdirCommand(tempPath)],
  }));
}

export const getParentDirectory = (path: string): string => path.slice(0, path.lastIndexOf('/')) || '/';

/** Lists a directory and its ancestors from the top down, excluding `/`. For /etc/ssh: /etc and /etc/ssh. */
export function listPathPrefixes(directory: string): readonly string[] {
  const parts = directory.split('/').filter(Boolean);
  return parts.map((_, n) => `/${parts.slice(0, n + 1).join('/')}`);
}
