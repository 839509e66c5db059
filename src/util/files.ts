import { FileReadError } from '../model/errors.ts';
import type { FileStat } from '../model/host.ts';
import { quoteShellWord } from '../model/quote.ts';
import { advise, verbatim } from '../model/hint.ts';

/* Helpers shared by all file readers. */

/**
 * Larger files are rejected so that a guest cannot tie up lab with a huge one. The largest file that lab needs is
 * /proc/cpuinfo, which reaches 4 MiB with 2000 CPUs.
 */
const maxFileMiB = 8;
/** One byte over the limit, so that oversized files can be detected. */
export const maxReadBytes = maxFileMiB * 1024 ** 2 + 1;

/**
 * Checks that a file's content is within the size limit.
 * @param removeCommand - the command that the hint suggests for deleting the file
 * @throws FileReadError if the file is too large
 */
export function assertWithinReadLimit(
  bytes: Uint8Array,
  host: string,
  path: string,
  removeCommand = `rm ${quoteShellWord(path)}`,
): void {
  if (bytes.length < maxReadBytes) return;
  const hint = advise(
    `the file is unexpectedly large; if it is safe to delete, run this on ${host}: `,
    verbatim(removeCommand),
  );
  throw new FileReadError(host, path, `the file is larger than ${maxFileMiB} MiB`, hint);
}

/** File kinds, keyed by the S_IFMT bits of the mode (see inode(7)). */
const fileKinds: Readonly<Record<number, FileStat['kind']>> = {
  0o100000: 'file',
  0o40000: 'directory',
  0o60000: 'block',
};

/** Converts st_mode, st_size, st_mtime and st_blocks from stat(2). Linux counts 512-byte blocks. */
export function createFileStat(mode: number, size: number, modified: number, blocks: number): FileStat {
  return { kind: fileKinds[mode & 0o170000] ?? 'other', size, allocated: blocks * 512, mode: mode & 0o7777, modified };
}
