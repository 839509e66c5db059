import type { Gfs2Filesystem } from '../state.ts';

/** A run of bytes at a given offset in an image. */
export interface ImageExtent {
  readonly at: number;
  readonly bytes: Buffer;
}

const blockBytes = 4096;
/** The blocks that mkfs.gfs2 uses for the master directory and for jindex, the directory of journals. */
const masterBlock = 2072;
const jindexBlock = 2073;

/** Builds a block with the common metadata header: magic, type and format (linux/gfs2_ondisk.h). */
function buildMetadataBlock(type: number, format: number, length: number): Buffer {
  const bytes = Buffer.alloc(length);
  bytes.writeUInt32BE(0x01_16_19_70, 0);
  bytes.writeUInt32BE(type, 4);
  bytes.writeUInt32BE(format, 16);
  return bytes;
}

function buildSuperblock({ table, uuid }: Gfs2Filesystem): Buffer {
  const bytes = buildMetadataBlock(1, 100, blockBytes);
  bytes.writeUInt32BE(1801, 24);
  bytes.writeUInt32BE(1900, 28);
  bytes.writeUInt32BE(blockBytes, 36);
  bytes.writeUInt32BE(12, 40);
  bytes.writeBigUInt64BE(BigInt(masterBlock), 56);
  bytes.write('lock_dlm', 96);
  bytes.write(table, 160);
  bytes.write(uuid.replaceAll('-', ''), 256, 'hex');
  return bytes;
}

/** Builds a directory that fits in its dinode. The last entry fills the rest of the block. */
function buildDirectory(names: readonly (readonly [string, number])[]): Buffer {
  const bytes = buildMetadataBlock(4, 400, blockBytes);
  bytes.writeUInt32BE(names.length, 148);
  let offset = 232;
  for (const [n, [name, address]] of names.entries()) {
    const length = n === names.length - 1 ? blockBytes - offset : Math.ceil((40 + name.length) / 8) * 8;
    bytes.writeBigUInt64BE(BigInt(n + 1), offset);
    bytes.writeBigUInt64BE(BigInt(address), offset + 8);
    bytes.writeUInt16BE(length, offset + 20);
    bytes.writeUInt16BE(name.length, offset + 22);
    bytes.write(name, offset + 40);
    offset += length;
  }
  return bytes;
}

/**
 * Builds the blocks that programs read from a new GFS2 filesystem: the superblock, master directory and journal
 * index. If mkfs.gfs2 was killed, the later files are missing.
 */
export function buildGfs2Blocks(gfs2: Gfs2Filesystem): readonly ImageExtent[] {
  const dotEntries = (address: number) => [['.', address] as const, ['..', masterBlock] as const];
  const journals = Array.from(
    { length: gfs2.unfinished ? 1 : gfs2.journals },
    (_, n) => [`journal${n}`, 2074 + n] as const,
  );
  const files = gfs2.unfinished ? ['jindex'] : ['jindex', 'per_node', 'inum', 'statfs', 'rindex', 'quota'];
  const entries = files.map((name, n) => [name, n === 0 ? jindexBlock : 4128 + n] as const);
  return [
    { at: 64 * 1024, bytes: buildSuperblock(gfs2) },
    { at: masterBlock * blockBytes, bytes: buildDirectory([...dotEntries(masterBlock), ...entries]) },
    { at: jindexBlock * blockBytes, bytes: buildDirectory([...dotEntries(jindexBlock), ...journals]) },
  ];
}
