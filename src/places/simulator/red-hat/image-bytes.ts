import { closeSync, openSync, readSync } from 'node:fs';
import type { DiskLayout } from '../image-store.ts';
import { findBackingImage } from '../guests.ts';
import type { SimulatedMachine, SimulatedWorld } from '../world.ts';
import { buildGfs2Blocks, type ImageExtent } from './gfs2-bytes.ts';
import {
  listFilesystemOffsets,
  listPartitions,
  bytesPerSector,
  renderVolumeGroupMetadata,
  lvmStartSector,
} from './layout.ts';
import { readFormattedSize } from '../formatted-size.ts';

/** Where LVM keeps its metadata on a physical volume. Older versions stay there until LVM overwrites them. */
const metadataOffset = 4096;

/** Builds the parts of a formatted image that programs read. Everything in between is zero. */
function buildExtents(layout: DiskLayout, bytes: number): readonly ImageExtent[] {
  const magic = listFilesystemOffsets(layout).map((at) => ({ at: at + 1080, bytes: Buffer.from([0x53, 0xef]) }));
  if (layout === 'whole') {
    // s_blocks_count_lo, in blocks of 1 KiB.
    const blockCount = Buffer.alloc(4);
    blockCount.writeUInt32LE(Math.min(Math.floor(bytes / 1024), 0xffff_ffff));
    return [...magic, { at: 1028, bytes: blockCount }];
  }
  return [
    ...magic,
    { at: 446, bytes: buildBootRecord(layout, bytes) },
    ...(layout === 'lvm' ? buildPhysicalVolume(bytes) : []),
  ];
}

/** Builds the MBR partition table and signature. */
function buildBootRecord(layout: DiskLayout, bytes: number): Buffer {
  const table = Buffer.alloc(66);
  for (const [n, { start, size, id, bootable }] of listPartitions(layout, bytes).entries()) {
    table[n * 16] = bootable ? 0x80 : 0;
    table[n * 16 + 4] = Number.parseInt(id, 16);
    table.writeUInt32LE(start, n * 16 + 8);
    table.writeUInt32LE(size, n * 16 + 12);
  }
  table.set([0x55, 0xaa], 64);
  return table;
}

/** Builds an LVM label, the metadata area header and three versions of the volume group. The last is current. */
function buildPhysicalVolume(bytes: number): readonly ImageExtent[] {
  const start = lvmStartSector * bytesPerSector;
  const label = Buffer.concat([Buffer.from('LABELONE'), Buffer.alloc(16), Buffer.from('LVM2 001')]);
  label.writeUInt32LE(1, 8);
  label.writeUInt32LE(32, 20);
  const texts = ([1, 2, 3] as const).map((seqno) => Buffer.from(`${renderVolumeGroupMetadata(bytes, seqno)}\0`));
  const extents: ImageExtent[] = [];
  let at = bytesPerSector;
  for (const text of texts) {
    extents.push({ at: start + metadataOffset + at, bytes: text });
    at = Math.ceil((at + text.length) / bytesPerSector) * bytesPerSector;
  }
  const header = Buffer.alloc(64);
  header.write(' LVM2 x[5A%r0N*>', 4, 'latin1');
  header.writeUInt32LE(1, 20);
  header.writeUInt32LE(metadataOffset, 24);
  header.writeUInt32LE(196_608 - metadataOffset, 32);
  header.writeUInt32LE((extents.at(-1)?.at ?? 0) - start - metadataOffset, 40);
  header.writeUInt32LE((texts.at(-1)?.length ?? 1) - 1, 48);
  return [{ at: start + bytesPerSector, bytes: label }, { at: start + metadataOffset, bytes: header }, ...extents];
}

/** Reads bytes from a file on dom0. A formatted image's bytes are synthesised, since its file is nearly empty. */
function readHostFileBytes(world: SimulatedWorld, path: string, from: number, length: number): Buffer | undefined {
  const { tree } = world.dom0;
  const stat = tree.stat(path);
  if (!stat?.isFile()) return undefined;
  const buffer = Buffer.alloc(Math.max(0, Math.min(length, stat.size - from)));
  const gfs2 = world.state.gfs2[path];
  const layout = world.images.getLayout(path);
  if (!gfs2 && layout === undefined) {
    const file = openSync(tree.realPath(path), 'r');
    readSync(file, buffer, 0, buffer.length, from);
    closeSync(file);
    return buffer;
  }
  const size = readFormattedSize(tree.realPath(path)) ?? stat.size;
  for (const { at, bytes } of gfs2 ? buildGfs2Blocks(gfs2) : buildExtents(layout ?? 'whole', size)) {
    const first = Math.max(at, from);
    const last = Math.min(at + bytes.length, from + buffer.length);
    if (first < last) bytes.copy(buffer, first - from, first - at, last - at);
  }
  return buffer;
}

/** Reads bytes from a file on dom0, or from a guest's disk such as `/dev/xvdc`. */
export function readDiskBytes(
  world: SimulatedWorld,
  machine: SimulatedMachine,
  path: string,
  from: number,
  length: number,
): Buffer | undefined {
  if (machine.name === 'dom0') return readHostFileBytes(world, path, from, length);
  const image = findBackingImage(machine, path);
  return image === undefined ? undefined : readHostFileBytes(world, image, from, length);
}
