import { createHash } from 'node:crypto';
import { type Change, command, getChangeFingerprint } from '../../model/change.ts';
import type { Argv } from '../../model/host.ts';
import { type BuildDirectories, type DebianImageSpec, planDebianBootstrap } from './debian-image.ts';

/** The possible locations of a shared guest root filesystem on a host. Each has a `root` subdirectory. */
export interface SharedRootfsPaths {
  /** The location if the root filesystem was present when the host was created. */
  readonly directory: string;
  /** The location, next to the disk images, if it was added later. */
  readonly copyDirectory: string;
}

interface DiskImageOptions extends Pick<BuildDirectories, 'work'> {
  /** The path of the image, which is a sparse file. */
  readonly output: string;
  readonly bytes: number;
  /** Files to copy out of the image, as [path in the image, path on this host]. */
  readonly keep?: readonly (readonly [string, string])[];
}

/** Returns the changes that build a bootable ext4 image. */
export const planDiskImageBuild = (image: DebianImageSpec, files: DiskImageOptions): readonly Change[] => [
  ...planDebianBootstrap(image, { work: files.work, root: `${files.work}/root` }),
  ...planExt4Image(files),
];

/** Returns the changes that pack WORK/root into an ext4 image, which is renamed into place once complete. */
export function planExt4Image({ work, output, bytes, keep = [] }: DiskImageOptions): readonly Change[] {
  const root = `${work}/root`;
  return [
    command(createExt4ImageArgv(root, `${output}.new`, bytes)),
    ...keep.map(([from, to]) => command(['cp', root + from, to])),
    command(['mv', '-T', `${output}.new`, output]),
    command(['rm', '-rf', '--one-file-system', work]),
  ];
}

/** Returns the command that creates a sparse ext4 image from a directory. */
export function createExt4ImageArgv(directory: string, output: string, bytes: number): Argv {
  const options = ['-q', '-F', '-t', 'ext4', '-E', 'lazy_itable_init=1,lazy_journal_init=1'];
  return ['mke2fs', ...options, '-d', directory, output, `${bytes / 1024}k`];
}

/** Hashes an image's build commands into 16 hexadecimal digits. */
export function computeImageCacheKey(image: DebianImageSpec): string {
  const changes = planDiskImageBuild(image, { work: '/work', output: '/output', bytes: 0 });
  return createHash('sha256').update(changes.map(getChangeFingerprint).join('\n')).digest('hex').slice(0, 16);
}
