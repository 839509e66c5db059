import { RefusedError } from '../model/errors.ts';
import type { FileReader, HostReader } from '../model/host.ts';
import { readFileBytes } from './file-bytes.ts';
import { advise, verbatim } from '../model/hint.ts';

/**
 * Reads the byte offset of the root filesystem in a raw image: 0 for an unpartitioned image, else the root logical
 * volume, else the largest Linux partition. LVM metadata is parsed without activating the volume group, because all
 * clones share its name and UUID, and a group on the host may too.
 * @throws RefusedError if no root filesystem is found
 */
export async function readRootFilesystemOffset(host: HostReader, image: string): Promise<number> {
  if (await hasExtFilesystem(host, image, 0)) return 0;
  const partitions = parseSfdiskPartitions((await host.read(['sfdisk', '-d', image])).stdout);
  const lvm = partitions.find(({ type }) => type === '8e');
  const offset = lvm
    ? lvm.start + (await readRootVolumeOffset(host, image, lvm.start))
    : partitions.filter(({ type }) => type === '83').sort((a, b) => b.size - a.size)[0]?.start;
  if (offset !== undefined && (await hasExtFilesystem(host, image, offset))) return offset;
  const message = 'no root filesystem found in the image, its partitions or its logical volumes';
  throw new RefusedError(
    `${image}: ${message}`,
    advise("to list the image's partitions, run this on the host: ", verbatim(`sfdisk -d ${image}`)),
  );
}

/** Creates a reader for an image's files without mounting it. An image with no root filesystem appears empty. */
export function createImageFileReader(host: HostReader, image: string): FileReader {
  let offset: Promise<number> | undefined;
  const disk = async () => {
    offset ??= readRootFilesystemOffset(host, image).catch((error: unknown) => {
      // There is no filesystem at offset 0 either, so no files will be found.
      if (error instanceof RefusedError) return 0;
      throw error;
    });
    // debugfs(8), which reads the files, understands `?offset=`.
    return host.disk(`${image}?offset=${await offset}`);
  };
  return {
    readFile: async (path) => (await disk()).readFile(path),
    stat: async (path) => (await disk()).stat(path),
    digest: async (path) => (await disk()).digest(path),
    list: async (path) => (await disk()).list(path),
  };
}

/** Reads a little-endian 16-bit field of the ext superblock, which starts 1024 bytes into the filesystem. */
async function readSuperblockField(host: HostReader, image: string, offset: number, field: number): Promise<number> {
  const { bytes } = await readFileBytes(host, image, offset + 1024 + field, 2);
  return bytes.length === 2 ? bytes.readUInt16LE() : Number.NaN;
}

/** Checks for an ext2, ext3 or ext4 filesystem at an offset, by its s_magic. */
const hasExtFilesystem = async (host: HostReader, image: string, offset: number): Promise<boolean> =>
  (await readSuperblockField(host, image, offset, 0x38)) === 0xef53;

/**
 * Checks whether the root filesystem's journal must be replayed, as after a power loss (`needs_recovery` in
 * s_feature_incompat). Until then, reads may return old data.
 * @throws RefusedError if no root filesystem is found
 */
export async function hasDirtyJournal(host: HostReader, image: string): Promise<boolean> {
  const features = await readSuperblockField(host, image, await readRootFilesystemOffset(host, image), 0x60);
  return (features & 0x4) !== 0;
}

/**
 * Reads the root volume's byte offset within the physical volume at byte `start`.
 * @throws RefusedError if the volume is not contiguous
 */
async function readRootVolumeOffset(host: HostReader, image: string, start: number): Promise<number> {
  // LVM stores its metadata in the first MiB of a physical volume.
  const { stdout } = await host.read(['dd', `if=${image}`, 'bs=512', `skip=${start / 512}`, 'count=2048']);
  const offset = parseLvmRootOffset(stdout);
  if (offset !== undefined) return offset;
  const hint = 'install the base image with a single linear root volume, or without LVM';
  throw new RefusedError(`${image}: the root logical volume is not contiguous`, hint);
}

/** The MBR equivalents of the GPT types for Linux filesystems and LVM physical volumes. */
const MBR_TYPES_BY_GUID: Readonly<Record<string, string>> = {
  '0fc63daf-8483-4772-8e79-3d69d8477de4': '83',
  '4f68bce3-e8cd-4db1-96e7-fbcaf984b709': '83',
  '44479540-f297-41b2-9af7-d131d5f0458a': '83',
  'e6d6d379-f507-44c2-a23c-238f2a3df928': '8e',
};
const PARTITION_PATTERN = /: start=\s*(\d+), size=\s*(\d+), (?:Id=\s*|type=)([0-9a-f-]+)/i;

/**
 * Parses the output of `sfdisk -d IMAGE`. util-linux 2.13 prints `Id=83`, newer versions `type=83`.
 * @returns each partition's offset and size in bytes, and its type: '83' for Linux, '8e' for LVM, or a GUID for
 *   other GPT partitions
 */
export function parseSfdiskPartitions(sfdiskDump: string) {
  const sectorSize = Number(/^sector-size: (\d+)\s*$/m.exec(sfdiskDump)?.[1] ?? 512);
  return sfdiskDump.split(/\r?\n/).flatMap((line) => {
    const [, start, size, id = ''] = PARTITION_PATTERN.exec(line) ?? [];
    if (Number(size ?? 0) === 0) return [];
    const type = MBR_TYPES_BY_GUID[id.toLowerCase()] ?? id.toLowerCase();
    return [{ start: Number(start) * sectorSize, size: Number(size) * sectorSize, type }];
  });
}

/**
 * Parses the first extent from a volume block, `NAME { … segment1 { … } }`. Returns undefined if the volume has
 * several segments or is striped.
 */
function parseFirstExtent(volume: string): string | undefined {
  const end = volume.indexOf('}');
  const segment = volume.slice(0, end);
  // Guests control this text. A single regex could backtrack catastrophically, but these checks are all linear.
  // With one segment, there are two opening braces, `NAME {` and `segment1 {`, and both blocks end together.
  const isLinear = segment.split('{').length === 3 && /\bstripe_count = 1\s/.test(segment);
  if (!isLinear || !/^\}\s*\}/.test(volume.slice(end))) return undefined;
  return /\bstripes = \[\s*"\w+", (\d+)\s*\]/.exec(segment)?.[1];
}

/**
 * Locates the root volume in LVM2 text metadata.
 * @returns the byte offset within the physical volume, or undefined if the root volume has several segments or the
 *   volume group spans several disks
 */
export function parseLvmRootOffset(metadata: string): number | undefined {
  // LVM writes a new copy of the metadata on each change. The one with the highest seqno is current.
  const copies = [...metadata.matchAll(/\bseqno = (\d+)[^\0]*/g)].sort((a, b) => Number(b[1]) - Number(a[1]));
  const group = copies[0]?.[0] ?? '';
  // Each physical volume has a pe_start: the sector at which its extents begin.
  const [dataStart, ...otherDisks] = [...group.matchAll(/\bpe_start = (\d+)/g)].map(([, sectors]) => Number(sectors));
  const extentSize = Number(/\bextent_size = (\d+)/.exec(group)?.[1]);
  // Installers call the root volume LogVol00, lv_root or root. Without such a name, take the first volume.
  const rootIndex = group.search(/\b(?:LogVol00|lv_root|root) \{/);
  const root = rootIndex === -1 ? group.replace(/^[^]*\blogical_volumes \{/, '') : group.slice(rootIndex);
  const extent = parseFirstExtent(root);
  if (dataStart === undefined || otherDisks.length > 0 || extent === undefined) return undefined;
  return (dataStart + Number(extent) * extentSize) * 512;
}
