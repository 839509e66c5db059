import { mkdirSync, renameSync } from 'node:fs';
import { dirname } from 'node:path';
import { createSparseFile, parseSize } from './copy-programs.ts';
import { UsageError, fail, getopt, type ProgramHandler, succeed } from './call.ts';
import { getRootFilesystemOffset } from './red-hat/layout.ts';
import { renderGfs2MountLines } from './red-hat/gfs2.ts';
import { isRedHat, readRhelMajorVersion } from './red-hat/release.ts';
import { FileTree } from './file-tree.ts';
import type { SimulatedMachine, SimulatedWorld } from './world.ts';
import { writeFormattedSize } from './formatted-size.ts';

/** Programs for disk images (e2fsprogs 1.47). */

const enoentMessage = 'No such file or directory';

/** `mke2fs -d DIRECTORY FILE SIZE` builds an image from a directory. If killed midway, it leaves no filesystem. */
const mke2fs: ProgramHandler = ({ world, machine: { tree, name }, args, midway }) => {
  const options = getopt(args, ['-q', '-F'], ['-t', '-E', '-d', '-L', '-U']);
  const [image, size] = options.operands;
  if (image === undefined) throw new UsageError('no device given');
  const from = options.value('-d');
  if (from !== undefined && !tree.isDirectory(from))
    return fail(1, `mke2fs: ${enoentMessage} while populating file system`);
  if (options.value('-t') !== 'ext4') return fail(1, `mke2fs: only -t ext4 is simulated`);
  if (!tree.isDirectory(dirname(image)))
    return fail(1, `mke2fs: ${enoentMessage} while trying to determine filesystem size`);
  if (size === undefined && !tree.has(image))
    return fail(1, `The file ${image} does not exist and no size was specified.`);
  if (name !== 'dom0') return fail(1, 'mke2fs: simulated on dom0 only');
  const bytes = size === undefined ? (tree.stat(image)?.size ?? 0) : parseSize(size);
  world.images.clear(image);
  tree.remove(image);
  createSparseFile(tree, image, bytes);
  midway();
  if (from !== undefined) world.images.populate(image, tree.realPath(from));
  else mkdirSync(world.images.getContentsPath(image), { recursive: true });
  writeFormattedSize(tree.realPath(image));
  tree.touch(image);
  return succeed();
};

const listFilesRecursively = (tree: FileTree, path: string): readonly string[] =>
  tree.isDirectory(path)
    ? (tree.list(path) ?? []).flatMap((name) => listFilesRecursively(tree, `${path}/${name}`))
    : [path];

/**
 * Simulates lab's script that copies a directory into an image with e2fsck and debugfs. Additional requests arrive
 * on stdin. If it is killed midway, the old files have been removed but the new ones have not been written.
 */
export const copyIntoImage: ProgramHandler = ({
  world,
  machine: { tree },
  args: [target = '', from = ''],
  input,
  midway,
}) => {
  const [image = '', offset] = target.split('?offset=');
  const root = world.images.findFilesystemRoot(image);
  const layout = world.images.getLayout(image);
  if (root === undefined || layout === undefined || getRootFilesystemOffset(layout) !== Number(offset))
    return fail(1, `e2fsck: Bad magic number in super-block while trying to open ${image}`);
  // The real programs would corrupt the filesystem.
  if (findDomainUsingImage(world, image) !== undefined) return fail(1, `${image} belongs to a running domain`);
  const imageTree = new FileTree(root, () => world.state.clock);
  for (const request of String(input).split('\n').filter(Boolean)) {
    const [verb, path = '', to = ''] = request.split(' ');
    if (verb === 'ln') renameSync(imageTree.realPath(path, true), imageTree.realPath(to, true));
    else imageTree.remove(path);
  }
  const paths = listFilesRecursively(tree, from).map((path) => path.slice(from.length));
  for (const path of paths) imageTree.remove(path);
  midway();
  for (const path of paths)
    imageTree.write(path, tree.read(from + path) ?? '', (tree.stat(from + path)?.mode ?? 0) & 0o777);
  tree.remove(from);
  return succeed();
};

/** Returns the name of the running domain that has this image attached. */
export function findDomainUsingImage(world: SimulatedWorld, image: string): string | undefined {
  return Object.entries(world.state.running).find(([, { domain }]) => domain.hardware.disks.includes(image))?.[0];
}

/** Renders /proc/mounts as observed on a real dom0. */
export function renderProcMounts({ tree, running }: Pick<SimulatedMachine, 'tree' | 'running'>): string {
  const isRhel = isRedHat(tree);
  const type = isRhel ? 'ext3 rw,data=ordered' : 'ext4 rw,relatime';
  const baseMounts = isRhel
    ? [`rootfs / rootfs rw 0 0\n`, `/dev/root / ${type} 0 0\n`, '/proc /proc proc rw 0 0\n']
    : [`/dev/xvda / ${type} 0 0\n`, 'proc /proc proc rw,nosuid,nodev,noexec,relatime 0 0\n'];
  const gfs2 = isRhel
    ? renderGfs2MountLines(running?.mounts, readRhelMajorVersion(tree))
    : (running?.mounts ?? []).map(({ at }) => `/dev/xvdc ${at} gfs2 rw,noatime 0 0\n`);
  return [...baseMounts, ...gfs2].join('');
}

export const diskPrograms: Readonly<Record<string, ProgramHandler>> = { mke2fs };
