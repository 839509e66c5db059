import { UsageError, fail, getopt, type ProgramHandler, succeed } from '../call.ts';
import { findBackingImage } from '../guests.ts';
import { listDiskDevices, writeImageBytes } from '../raw-disk.ts';
import { readDiskBytes } from './image-bytes.ts';
import type { SimulatedMachine, SimulatedWorld } from '../world.ts';
import { readRhelMajorVersion, readRedHatHostname } from './release.ts';

/**
 * Quorum disk format (cman/qdisk/disk.h): 4096-byte blocks, each with a header. Little-endian (observed on x86).
 */
const blockBytes = 4096;
const maxNodes = 16;
const sharedHeaderMagic = 0x00debb1e;
const magic = { header: 0xeb7a62c2, status: 0x47bacef8 } as const;
const payloadOffset = 32;

function buildBlock(content: Buffer): Buffer {
  const bytes = Buffer.alloc(512);
  bytes.writeUInt32LE(sharedHeaderMagic, 0);
  bytes.writeUInt32LE(content.length, 12);
  content.copy(bytes, payloadOffset);
  return bytes;
}

function buildHeaderBlock(label: string, host: string, time: number): Buffer {
  const bytes = Buffer.alloc(272);
  bytes.writeUInt32LE(magic.header, 0);
  bytes.writeUInt32LE(0x389fabc4, 4);
  bytes.writeBigUInt64LE(BigInt(time), 8);
  bytes.write(host.slice(0, 127), 16);
  bytes.write(label.slice(0, 119), 144);
  bytes.writeUInt32LE(512, 264);
  return buildBlock(bytes);
}

function buildStatusBlock(node: number, time: number): Buffer {
  const bytes = Buffer.alloc(80);
  bytes.writeUInt32LE(magic.status, 0);
  bytes.writeBigUInt64LE(BigInt(time), 8);
  bytes.writeUInt32LE(node, 16);
  return buildBlock(bytes);
}

export interface QuorumDisk {
  readonly device: string;
  readonly label: string;
  /** mkqdisk has written all status blocks. */
  readonly isInitialized: boolean;
}

/** Lists the quorum disks visible to this machine. */
export function listQuorumDisks(world: SimulatedWorld, machine: SimulatedMachine): readonly QuorumDisk[] {
  return listDiskDevices(machine).flatMap((device) => {
    const bytes = readDiskBytes(world, machine, device, 0, 512);
    const last = readDiskBytes(world, machine, device, maxNodes * blockBytes, 4);
    if (!bytes || bytes.length < 512 || bytes.readUInt32LE(payloadOffset) !== magic.header) return [];
    const label = bytes.toString('latin1', payloadOffset + 144, payloadOffset + 264).replace(/\0.*$/s, '');
    const isInitialized = last?.length === 4 && last.readUInt32LE(0) === sharedHeaderMagic;
    return [{ device, label, isInitialized }];
  });
}

/**
 * mkqdisk(8) from cman 2 and 3 (cman/qdisk/mkqdisk.c, proc.c, disk.c). It prompts for confirmation on stdin; unless
 * the reply starts with y, it writes nothing and exits with 0. If it is killed midway, the disk has a header but no
 * status blocks.
 */
export const mkqdisk: ProgramHandler = ({ world, machine, args, input, midway }) => {
  const options = getopt(args, ['-L'], ['-c', '-l']);
  const isCman3 = readRhelMajorVersion(machine.tree) === 6;
  const title = `mkqdisk v${isCman3 ? '3.0.12' : '0.6.0'}\n\n`;
  if (options.has('-L')) {
    const found = listQuorumDisks(world, machine);
    const rows = found.map(({ device, label }) => {
      const minor = (device.charCodeAt(8) - 'a'.charCodeAt(0)) * 16;
      const names = isCman3 ? [`/dev/block/202:${minor}`, device] : [device];
      return (
        `${names.map((name) => `${name}:\n`).join('')}\tMagic:                eb7a62c2\n` +
        `\tLabel:                ${label}\n\n`
      );
    });
    return { code: found.length > 0 ? 0 : 255, stdout: title + rows.join('') };
  }
  const device = options.value('-c');
  const label = options.value('-l');
  if (device === undefined || label === undefined) throw new UsageError('simulated with -L, or with -c and -l');
  const promptText =
    `${title}Writing new quorum disk label '${label}' to ${device}.\n` +
    `WARNING: About to destroy all data on ${device}; proceed [N/y] ? `;
  if (input.toString()[0] !== 'y') return succeed(`${promptText}Good thinking.\n`);
  const image = findBackingImage(machine, device);
  if (image === undefined) return { ...fail(255, 'qdisk_verify: No such file or directory'), stdout: promptText };
  const time = world.state.clock;
  world.images.clear(image);
  delete world.state.gfs2[image];
  writeImageBytes(world, image, buildHeaderBlock(label, readRedHatHostname(machine.tree), time), 0);
  midway();
  let output = promptText;
  for (let node = 1; node <= maxNodes; node++) {
    output += `Initializing status block for node ${node}...\n`;
    writeImageBytes(world, image, buildStatusBlock(node, time), node * blockBytes);
  }
  return succeed(output);
};

/** blkid(8) from e2fsprogs 1.39, uncached. Exits with 2 if it finds nothing, e.g. on a quorum disk. */
export const redHatBlkid: ProgramHandler = ({ world, machine, args }) => {
  const options = getopt(args, [], ['-c']);
  const [device = ''] = options.operands;
  if (options.value('-c') !== '/dev/null') throw new UsageError('simulated with -c /dev/null only');
  const image = findBackingImage(machine, device);
  if (image === undefined || world.images.findFilesystemRoot(image) === undefined) return { code: 2 };
  return succeed(`${device}: UUID="6c3d0b1e-0000-4000-8000-000000000001" TYPE="ext3" \n`);
};
