import { startProgram } from '../../hosts/programs.ts';
import { LabError } from '../../model/errors.ts';
import type { LocalDirectoryEntry } from '../../config/guest-content.ts';

/** All files are owned by root. Sparse format 0.0 is the one that tar(1) on RHEL 5 can read. */
const tarOptions = [
  ...['--create', '--format=posix', '--sparse', '--sparse-version=0.0', '--xattrs', '--xattrs-include=user.*'],
  ...['--owner=0', '--group=0', '--numeric-owner', '--no-recursion', '--ignore-failed-read'],
];

/**
 * Files may be edited during the copy, in which case the next `lab up` copies them again. Some filesystems do not
 * support extended attributes.
 */
const harmlessWarnings = /^$|Cannot stat: No such file|file changed as we read it|Cannot l?(list|get)xattr/;

/**
 * Streams one tar archive per file mode, because lab.yaml may override the source files' modes. Directories come
 * first, so that a private directory protects its contents from the start.
 * @throws LabError if tar fails
 */
export async function* streamTarArchives(
  root: string,
  entries: readonly LocalDirectoryEntry[],
): AsyncGenerator<Uint8Array> {
  const getGroupKey = ({ kind, mode }: LocalDirectoryEntry) => `${kind} ${mode.toString(8).padStart(5, '0')}`;
  for (const group of [...new Set(entries.map(getGroupKey))].sort()) {
    const input = entries.flatMap((entry) => (getGroupKey(entry) === group ? `${entry.name}\0` : [])).join('');
    const args = [
      ...tarOptions,
      `--mode=${group.slice(-5)}`,
      '--directory',
      root,
      '--null',
      '--files-from=-',
      '--file=-',
    ];
    const env = { LC_ALL: 'C', TAR_OPTIONS: '' };
    const tar = startProgram(['tar', ...args], { input, env, buffer: { stdout: false, stderr: true } });
    yield* tar.stdout as AsyncIterable<Uint8Array>;
    const { exitCode: code, stderr } = await tar;
    const errorLine = stderr.split('\n').find((line) => !harmlessWarnings.test(line));
    if ((code ?? 2) > 1 || errorLine)
      throw new LabError(`cannot read ${root}: ${errorLine ?? 'tar failed'}`, 'try again');
  }
}
