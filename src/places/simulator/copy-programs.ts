import { randomFillSync } from 'node:crypto';
import {
  closeSync,
  fstatSync,
  ftruncateSync,
  openSync,
  readSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { UsageError, fail, getopt, type ProgramHandler, succeed } from './call.ts';
import { readDiskBytes } from './red-hat/image-bytes.ts';
import type { FileTree } from './file-tree.ts';

/** cp and dd from coreutils. Both preserve holes in sparse files. */

const enoentMessage = 'No such file or directory';

/**
 * cp(1) for a single file. Copying an image also copies its filesystem. If cp is killed midway, the copy has half
 * the bytes and no filesystem.
 */
const cp: ProgramHandler = ({ world, machine, args, midway }) => {
  const { tree } = machine;
  const options = getopt(args, ['--remove-destination', '-a', '-p'], ['--reflink', '--sparse']);
  const [from, target, ...extra] = options.operands;
  if (from === undefined || target === undefined || extra.length > 0)
    throw new UsageError('missing file operand, or more than two (not simulated)');
  const source = tree.stat(from);
  if (!source) return fail(1, `cp: cannot stat '${from}': ${enoentMessage}`);
  if (!source.isFile()) return fail(1, `cp: -r not specified; omitting directory '${from}'`);
  const to = tree.isDirectory(target) ? `${target}/${from.split('/').at(-1)}` : target;
  if (!tree.isDirectory(dirname(to))) return fail(1, `cp: cannot create regular file '${to}': ${enoentMessage}`);
  const isOnHost = machine.name === 'dom0';
  if (isOnHost) world.images.clear(to);
  if (options.has('--remove-destination')) {
    tree.remove(to);
    if (isOnHost) delete world.state.xattrs[to];
  }
  const filesystemRoot = isOnHost ? world.images.findFilesystemRoot(from) : undefined;
  // A formatted image has data only at its start. The rest is a hole.
  const bytes = filesystemRoot === undefined ? source.size : Math.min(source.size, source.blocks * 512);
  const mode = source.mode & (options.has('-a', '-p') ? 0o7777 : 0o777 & ~0o022);
  copyBytes(tree.realPath(from), tree.realPath(to), { bytes, mode, midway });
  truncateSync(tree.realPath(to), source.size);
  if (filesystemRoot !== undefined) world.images.populate(to, filesystemRoot);
  tree.touch(to);
  return succeed();
};

function copyBytes(
  from: string,
  to: string,
  { bytes, mode, midway }: { bytes: number; mode: number; readonly midway: () => void },
) {
  const input = openSync(from, 'r');
  const output = openSync(to, 'w', mode);
  const block = Math.min(1 << 20, Math.ceil(bytes / 2));
  const buffer = Buffer.alloc(block);
  let midwayOnce = () => midway();
  for (let offset = 0; offset < bytes; offset += block) {
    if (offset >= bytes / 2) {
      midwayOnce();
      midwayOnce = () => {};
    }
    const length = readSync(input, buffer, 0, Math.min(block, bytes - offset), offset);
    const chunk = buffer.subarray(0, length);
    if (!chunk.every((byte) => byte === 0)) writeSync(output, chunk, 0, length, offset);
    else ftruncateSync(output, Math.max(fstatSync(output).size, offset + length));
  }
  closeSync(input);
  closeSync(output);
}

const parseSizeOr = (text: string | undefined, fallback: number) => (text === undefined ? fallback : parseSize(text));

/**
 * dd(1) in three forms:
 * - from /dev/urandom or /dev/zero to a file
 * - from /dev/null with `seek=`, which only sets the size of the file
 * - from a file or a guest's disk to stdout (`if= bs= skip= count=`)
 */
const dd: ProgramHandler = ({ world, machine, args, midway }) => {
  const { tree } = machine;
  const operands = new Map(args.map((arg) => arg.split('=') as [string, string]));
  for (const name of operands.keys())
    if (!['if', 'of', 'bs', 'count', 'conv', 'seek', 'skip'].includes(name))
      throw new UsageError(`unrecognized operand ‘${name}’`);
  const from = operands.get('if') ?? '';
  const to = operands.get('of') ?? '';
  const bytes = parseSizeOr(operands.get('bs'), 512) * parseSizeOr(operands.get('count'), 1);
  if (from === '/dev/null' && operands.has('seek') && tree.isDirectory(dirname(to))) {
    if (machine.name === 'dom0' && !tree.has(to)) world.images.clear(to);
    createSparseFile(tree, to, parseSizeOr(operands.get('bs'), 512) * parseSizeOr(operands.get('seek'), 0));
    return succeed('', '0+0 records in\n0+0 records out\n0 bytes copied, 3.4e-05 s, 0.0 kB/s\n');
  }
  if (to === '' && operands.has('count')) {
    const block = parseSizeOr(operands.get('bs'), 512);
    const count = parseSizeOr(operands.get('count'), 0);
    const found = readDiskBytes(world, machine, from, block * parseSizeOr(operands.get('skip'), 0), block * count);
    if (!found) return fail(1, `dd: opening \`${from}': ${enoentMessage}`);
    return succeed(found.toString(), `${count}+0 records in\n${count}+0 records out\n`);
  }
  if (operands.has('seek') || operands.has('skip')) throw new UsageError('seek= is simulated from /dev/null only');
  if (!['/dev/urandom', '/dev/zero'].includes(from)) return fail(1, `dd: failed to open '${from}': ${enoentMessage}`);
  if (!tree.isDirectory(dirname(to))) return fail(1, `dd: failed to open '${to}': ${enoentMessage}`);
  const data = Buffer.alloc(bytes);
  if (from === '/dev/urandom') randomFillSync(data);
  const old = operands.get('conv')?.includes('notrunc') ? tree.read(to) : undefined;
  const content = Buffer.concat([data, old?.subarray(bytes) ?? Buffer.alloc(0)]);
  writeFileSync(tree.realPath(to), content.subarray(0, bytes / 2));
  midway();
  writeFileSync(tree.realPath(to), content);
  tree.touch(to);
  const records = `${operands.get('count') ?? 1}+0 records`;
  return succeed('', `${records} in\n${records} out\n${bytes} bytes copied, 0.000211 s, 19.4 MB/s\n`);
};

/** Sets a file's size in bytes without allocating space, creating the file if necessary. */
export function createSparseFile(tree: FileTree, path: string, size: number): void {
  const file = openSync(tree.realPath(path), 'a', 0o644);
  ftruncateSync(file, size);
  closeSync(file);
  tree.touch(path);
}

/**
 * Parses a size such as `10M`, `1024k` or `10737418240` into bytes. Units are powers of 1024.
 * @throws UsageError
 */
export function parseSize(text: string): number {
  const [, number, unit = ''] = /^(\d+)([KkMGT]?)$/.exec(text) ?? [];
  if (number === undefined) throw new UsageError(`Invalid number: ‘${text}’`);
  return Number(number) * 1024 ** ' KMGT'.indexOf(unit.toUpperCase() || ' ');
}

export const copyPrograms: Readonly<Record<string, ProgramHandler>> = { cp, dd };
