import { join } from 'node:path/posix';
import { FileReadError } from '../../model/errors.ts';
import type { HostReader } from '../../model/host.ts';
import { readOrThrow } from '../../util/run-or-throw.ts';
import type { LocalDirectoryEntry } from '../../config/guest-content.ts';

/** A filesystem entry on a guest. */
export interface GuestTreeEntry {
  readonly kind: LocalDirectoryEntry['kind'] | 'other';
  readonly mode: number;
  /** See `LocalDirectoryEntry.content`. */
  readonly content: string;
  /** Changes with every write, chmod and chown. Unlike the other fields, it does not survive a snapshot restore. */
  readonly revision: string;
}

/** File types, keyed by the S_IFMT mode bits (inode(7)). */
const kinds: Readonly<Record<number, GuestTreeEntry['kind']>> = {
  0o100000: 'file',
  0o40000: 'directory',
  0o120000: 'link',
};

/** Splits paths into batches that fit on a command line. Over SSH, a command is one argument of at most 128 KiB. */
export function splitIntoArgBatches(paths: readonly string[]): readonly (readonly string[])[] {
  const batches: string[][] = [];
  let bytes = Infinity;
  for (const path of paths) {
    if (bytes > 20_000) {
      batches.push([]);
      bytes = 0;
    }
    batches.at(-1)?.push(path);
    bytes += Buffer.byteLength(path) + 3;
  }
  return batches;
}

/**
 * Reads entries under a directory on a guest. Requires only coreutils and does not follow trailing symlinks.
 * @returns the entries that exist, keyed by name
 */
export async function readGuestTree(
  guest: HostReader,
  root: string,
  names: readonly string[],
): Promise<ReadonlyMap<string, GuestTreeEntry>> {
  const paths = names.map((name) => join(root, name));
  const found = new Map((await Promise.all(splitIntoArgBatches(paths).map((batch) => readBatch(guest, batch)))).flat());
  return new Map(
    names.flatMap((name) => {
      const entry = found.get(join(root, name));
      return entry ? [[name, entry] as const] : [];
    }),
  );
}

async function readBatch(guest: HostReader, paths: readonly string[]) {
  // On RHEL 5, the change time is in whole seconds, so the revision also includes the inode and the owner.
  const format = String.raw`%f %i:%u:%g:%.9Z %n\0`;
  const { code, stdout, stderr } = await guest.read(['stat', '--printf', format, '--', ...paths]);
  const problem = stderr.split('\n').find((line) => !/^$|No such file or directory$|Not a directory$/.test(line));
  if (code !== 0 && problem !== undefined) throw new FileReadError(guest.name, String(paths[0]), problem);
  const entries = [...stdout.matchAll(/([0-9a-f]+) (\S+) ([^\0]+)\0/g)].map((fields) => {
    const [, hex = '', revision = '', path = ''] = fields;
    const bits = Number.parseInt(hex, 16);
    return { path, kind: kinds[bits & 0o170000] ?? 'other', mode: bits & 0o7777, revision };
  });
  const listPaths = (desired: GuestTreeEntry['kind']) =>
    entries.filter(({ kind }) => kind === desired).map(({ path }) => path);
  const readTarget = async (path: string) =>
    [path, (await readOrThrow(guest, ['readlink', '-n', path])).stdout] as const;
  const [digests, targets] = await Promise.all([
    readDigests(guest, listPaths('file')),
    Promise.all(listPaths('link').map(readTarget)),
  ]);
  const contents = new Map([...digests, ...targets]);
  return entries.map(({ path, ...entry }) => [path, { ...entry, content: contents.get(path) ?? '' }] as const);
}

async function readDigests(guest: HostReader, paths: readonly string[]) {
  if (paths.length === 0) return [];
  // sha256sum(1) prints one line per file, prefixed with a backslash if the name contains special characters.
  const lines = (await readOrThrow(guest, ['sha256sum', '--', ...paths])).stdout.split('\n');
  return paths.map((path, n) => [path, lines[n]?.replace(/^\\/, '').slice(0, 64) ?? ''] as const);
}

/** Returns whether a guest's entry matches the local one. Symlinks have no mode to compare. */
export const isSameEntry = (desired: LocalDirectoryEntry, found: GuestTreeEntry | undefined): boolean =>
  found?.kind === desired.kind &&
  (desired.kind === 'link' || found.mode === desired.mode) &&
  found.content === desired.content();
