/*
 * The parts of GFS2's format that lab reads before it makes or adopts a file system (linux/gfs2_ondisk.h).
 * All numbers are big-endian.
 * The format is the same from RHEL 5 to today. blkid(8) would tell less, and has no `-p` on RHEL 5.
 */

/** Bytes from the beginning of the disk to the superblock (GFS2_SB_ADDR basic blocks of 512 bytes). */
export const superblockAt = 64 * 1024;
/** lab reads this many bytes of the superblock: up to the uuid. */
export const superblockLength = 272;

/** GFS2_MAGIC: each block of metadata begins with this number. GFS, the predecessor of GFS2, has the same number. */
const magic = 0x01_16_19_70;
/** GFS2_METATYPE_SB, GFS2_METATYPE_DI. */
const [superblockType, dinodeType] = [1, 4];
/** sb_fs_format: 1801 up to Linux 5.10, and 1802 since. GFS, the predecessor, has 1309. */
const formats = [1801, 1802];

/** @returns undefined if the bytes are not the superblock of a GFS2 */
export function readSuperblock(bytes: Buffer) {
  if (bytes.length < superblockLength || bytes.readUInt32BE(0) !== magic) return undefined;
  if (bytes.readUInt32BE(4) !== superblockType || !formats.includes(bytes.readUInt32BE(24))) return undefined;
  return {
    /** The lock table, for example `lolcats:shared` (mkfs.gfs2(8) -t). */
    table: bytes.toString('latin1', 160, 224).replace(/\0.*$/s, ''),
    /** In hex. mkfs.gfs2 of 2007 made no uuid and left zeros. */
    uuid: bytes.toString('hex', 256, 272),
    blockSize: bytes.readUInt32BE(36),
    /** Block of the master directory, in which the file system keeps its own files. */
    master: Number(bytes.readBigUInt64BE(56)),
  };
}

/** Bytes of struct gfs2_dinode and struct gfs2_dirent. */
const [dinodeLength, direntLength] = [232, 40];

/**
 * Reads how many entries a directory has, with `.` and `..`.
 * `blocks` has the block of each entry by name, but only for entries in the directory's own block: some dozens.
 */
export function readDirectory(block: Buffer) {
  if (block.length < dinodeLength || block.readUInt32BE(0) !== magic || block.readUInt32BE(4) !== dinodeType)
    return undefined;
  const blocks = new Map<string, number>();
  for (let at = dinodeLength; at + direntLength <= block.length;) {
    const [length, nameLength] = [block.readUInt16BE(at + 20), block.readUInt16BE(at + 22)];
    const address = Number(block.readBigUInt64BE(at + 8));
    const name = block.toString('latin1', at + direntLength, at + direntLength + nameLength);
    // An entry that was removed has no address.
    if (address !== 0) blocks.set(name, address);
    // The block is damaged. With a length of 0, the loop would never end.
    if (length < direntLength) break;
    at += length;
  }
  return { entries: block.readUInt32BE(148), blocks };
}

/** Reads the output of `od -A n -v -t x1`. */
export function bytesOfOd(stdout: string): Buffer {
  return Buffer.from(stdout.replaceAll(/\s+/g, ''), 'hex');
}
