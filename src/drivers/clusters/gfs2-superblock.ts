/*
 * The parts of the GFS2 on-disk format (linux/gfs2_ondisk.h) that lab reads before creating or adopting a
 * filesystem. All numbers are big-endian, and the layout has not changed since RHEL 5. blkid(8) reports less and
 * has no `-p` option on RHEL 5.
 */

/** In bytes from the start of the disk (GFS2_SB_ADDR basic blocks of 512 bytes). */
export const gfs2SuperblockOffset = 64 * 1024;
/** The number of superblock bytes to read: up to and including the UUID. */
export const gfs2SuperblockLength = 272;

/** GFS2_MAGIC, which starts every metadata block. GFS2's predecessor, GFS, uses the same number. */
const magic = 0x01_16_19_70;
/** GFS2_METATYPE_SB. */
const superblockType = 1;
/** GFS2_METATYPE_DI. */
const dinodeType = 4;
/** sb_fs_format is 1801 up to Linux 5.10 and 1802 after that. GFS uses 1309. */
const formats = [1801, 1802];

/** Parses a GFS2 superblock. Returns undefined for any other data. */
export function parseGfs2Superblock(bytes: Buffer) {
  if (bytes.length < gfs2SuperblockLength || bytes.readUInt32BE(0) !== magic) return undefined;
  if (bytes.readUInt32BE(4) !== superblockType || !formats.includes(bytes.readUInt32BE(24))) return undefined;
  return {
    /** The lock table, for example `lolcats:shared` (mkfs.gfs2(8) -t). */
    table: bytes.toString('latin1', 160, 224).replace(/\0.*$/s, ''),
    /** In hex. The 2007 version of mkfs.gfs2 left this field zeroed. */
    uuid: bytes.toString('hex', 256, 272),
    blockSize: bytes.readUInt32BE(36),
    /** The block number of the master directory, which holds the filesystem's internal files. */
    master: Number(bytes.readBigUInt64BE(56)),
  };
}

/** The size of struct gfs2_dinode, in bytes. */
const dinodeLength = 232;
/** The size of struct gfs2_dirent, in bytes. */
const direntLength = 40;

/**
 * Parses a directory inode. `entries` is the entry count, including `.` and `..`. `blocks` maps names to block
 * numbers, but only for the few dozen entries that are stored in the inode's block.
 */
export function parseGfs2Directory(block: Buffer) {
  if (block.length < dinodeLength || block.readUInt32BE(0) !== magic || block.readUInt32BE(4) !== dinodeType)
    return undefined;
  const blocks = new Map<string, number>();
  for (let offset = dinodeLength; offset + direntLength <= block.length;) {
    const length = block.readUInt16BE(offset + 20);
    const nameLength = block.readUInt16BE(offset + 22);
    const address = Number(block.readBigUInt64BE(offset + 8));
    const name = block.toString('latin1', offset + direntLength, offset + direntLength + nameLength);
    // Deleted entries have no address.
    if (address !== 0) blocks.set(name, address);
    // The block is corrupt. A length of 0 would cause an infinite loop.
    if (length < direntLength) break;
    offset += length;
  }
  return { entries: block.readUInt32BE(148), blocks };
}
