import { closeSync, openSync, writeSync } from 'node:fs';
import { UsageError, fail, getopt, type ProgramHandler, succeed } from './call.ts';
import { readDiskBytes } from './red-hat/image-bytes.ts';
import type { SimulatedMachine, SimulatedWorld } from './world.ts';

/** Lists a guest's disk devices, such as `/dev/xvdc`. */
export function listDiskDevices({ running }: SimulatedMachine): readonly string[] {
  if (running?.xm) return running.xm.disks.map(({ dev }) => `/dev/${dev}`);
  return running ? Object.keys(running.domain.hardware.images).map((name) => `/dev/${name}`) : [];
}

/** Writes raw bytes to a guest's disk image. */
export function writeImageBytes(world: SimulatedWorld, image: string, bytes: Buffer, offset: number): void {
  const { tree } = world.dom0;
  const file = openSync(tree.realPath(image), 'r+');
  writeSync(file, bytes, 0, bytes.length, offset);
  closeSync(file);
  tree.touch(image);
}

/** cmp(1) -n COUNT DISK /dev/zero. */
export const cmp: ProgramHandler = ({ world, machine, args }) => {
  const options = getopt(args, [], ['-n']);
  const [path = '', other] = options.operands;
  const count = Number(options.value('-n'));
  if (other !== '/dev/zero' || !(count > 0)) throw new UsageError('simulated with -n COUNT FILE /dev/zero only');
  const bytes = readDiskBytes(world, machine, path, 0, count);
  if (!bytes) return fail(2, `cmp: ${path}: No such file or directory`);
  // Buffer.compare is much faster than a search, and most disks are blank.
  const isBlank = Buffer.compare(bytes, Buffer.alloc(bytes.length)) === 0;
  const firstDifference = isBlank ? -1 : bytes.findIndex((byte) => byte !== 0);
  if (firstDifference < 0 && bytes.length < count)
    return fail(1, `cmp: EOF on ${path} after byte ${bytes.length}, line 1`);
  if (firstDifference < 0) return succeed();
  return { code: 1, stdout: `${path} /dev/zero differ: byte ${firstDifference + 1}, line 1\n` };
};
