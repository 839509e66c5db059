/* The names of a guest's disks, from xen-vbd-interface(7). */

interface DiskDevice {
  /** 0 for the first disk. */
  readonly disk: number;
  /** 0 for the whole disk. */
  readonly partition: number;
}

/** How a device number encodes a disk: the first number, the first disk, the disks, and the partitions of each. */
const numberRanges = [
  [1 << 28, 0, 1 << 20, 256],
  [202 << 8, 0, 16, 16],
  [8 << 8, 0, 16, 16],
  [3 << 8, 0, 2, 64],
  [22 << 8, 2, 2, 64],
] as const;

/** Parses a decimal, hexadecimal (0x10) or octal (010) number. */
const parseInteger = (text: string) => Number(text.replace(/^0(?=\d)/, '0o'));

/** Parses `xvdb2`, `d1p2` or `51730`, which name the same partition. Returns undefined for other schemes. */
function parseDevice(device: string): DiskDevice | undefined {
  const [, letters, digits] = /^(?:hd|sd|vd|xvd)([a-z]+)(\d*)$/.exec(device) ?? [];
  if (letters !== undefined) {
    const position = Buffer.from(letters).reduce((sum, letter) => sum * 26 + letter - 96, 0);
    return { disk: position - 1, partition: Number(digits) };
  }
  const [, disk, partition = '0'] = /^d(\d+)(?:p(\d+))?$/.exec(device) ?? [];
  if (disk !== undefined) return { disk: parseInteger(disk), partition: parseInteger(partition) };
  const number = parseInteger(device);
  for (const [first, firstDisk, disks, partitions] of numberRanges) {
    const offset = number - first;
    if (offset >= 0 && offset < disks * partitions)
      return { disk: firstDisk + Math.floor(offset / partitions), partition: offset % partitions };
  }
  return undefined;
}

/** Checks whether two devices overlap. xvda, hda, sda, d0 and 51712 are all the first disk, and xvda2 is on it. */
export function areDevicesOverlapping(first: string, second: string): boolean {
  const [a, b] = [parseDevice(first), parseDevice(second)];
  if (!a || a.disk !== b?.disk) return false;
  return a.partition === 0 || b.partition === 0 || a.partition === b.partition;
}
