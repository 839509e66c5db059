import { createHash } from 'node:crypto';
import { fail, getopt, type ProgramHandler, succeed, type ProgramResult } from './call.ts';
import { findBackingImage } from './guests.ts';
import { writeImageBytes } from './raw-disk.ts';
import { readDiskBytes } from './red-hat/image-bytes.ts';
import type { DaemonStartResult } from './state.ts';
import type { SimulatedMachine, SimulatedWorld } from './world.ts';

/** sbd 1.5.2 with one disk of 512-byte sectors. Output, exit codes and bytes were measured on a loop device. */

const sectorBytes = 512;
const slotCount = 255;
/** The byte offsets of the header's numeric fields. Each is 32-bit big-endian. */
const fieldOffsets = { size: 12, watchdog: 16, allocate: 20, loop: 24, msgwait: 28 } as const;
type Timeouts = Record<Exclude<keyof typeof fieldOffsets, 'size'>, number>;

function buildHeader(timeouts: Timeouts, uuid: string): Buffer {
  const bytes = Buffer.alloc(sectorBytes);
  bytes.write('SBD_SBD_');
  bytes.set([2, slotCount], 8);
  bytes.writeUInt32BE(sectorBytes, fieldOffsets.size);
  for (const [name, seconds] of Object.entries(timeouts))
    bytes.writeUInt32BE(seconds, fieldOffsets[name as keyof Timeouts]);
  bytes[32] = 1;
  bytes.write(uuid.replaceAll('-', ''), 33, 'hex');
  return bytes;
}

/** Reads a disk's header. Returns undefined if it is invalid. */
function readHeader(world: SimulatedWorld, machine: SimulatedMachine, device: string): Buffer | undefined {
  const bytes = readDiskBytes(world, machine, device, 0, sectorBytes);
  const valid = bytes?.toString('latin1', 0, 8) === 'SBD_SBD_' && bytes[8] === 2;
  return valid ? bytes : undefined;
}

const getSlotOffset = (n: number) => (1 + 2 * n) * sectorBytes;

/** Reads the node names in the slots, up to the first free slot. */
function readSlotOwners(world: SimulatedWorld, machine: SimulatedMachine, device: string): readonly string[] {
  const names: string[] = [];
  for (let n = 0; n < slotCount; n++) {
    const slot = readDiskBytes(world, machine, device, getSlotOffset(n), sectorBytes);
    if (slot?.[0] !== 1) break;
    names.push(slot.toString('latin1', 1).replace(/\0.*$/s, ''));
  }
  return names;
}

/** Assigns the first free slot to a node that does not have one yet. */
function allocateSlot(world: SimulatedWorld, machine: SimulatedMachine, device: string, name: string): void {
  const image = findBackingImage(machine, device);
  const nodes = readSlotOwners(world, machine, device);
  if (image === undefined || nodes.includes(name)) return;
  const slot = Buffer.alloc(sectorBytes);
  slot[0] = 1;
  slot.write(name, 1, 'latin1');
  writeImageBytes(world, image, slot, getSlotOffset(nodes.length));
}

const seeLogsMessage = 'sbd failed; please check the logs.';

const dumpHeader = (bytes: Buffer | undefined, device: string): ProgramResult => {
  const title = `==Dumping header on disk ${device}\n`;
  if (!bytes) return fail(1, `==Header on disk ${device} NOT dumped\n${seeLogsMessage}`, title);
  const number = (name: keyof typeof fieldOffsets) => bytes.readUInt32BE(fieldOffsets[name]);
  const uuid = bytes.toString('hex', 33, 49).replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
  const rows: readonly (readonly [string, string | number])[] = [
    ['Header version', '2.1'],
    ['UUID', uuid],
    ['Number of slots', slotCount],
    ['Sector size', number('size')],
    ['Timeout (watchdog)', number('watchdog')],
    ['Timeout (allocate)', number('allocate')],
    ['Timeout (loop)', number('loop')],
    ['Timeout (msgwait)', number('msgwait')],
  ];
  const text = rows.map(([name, value]) => `${name.padEnd(18)} : ${value}\n`).join('');
  return succeed(`${title}${text}==Header on disk ${device} is dumped\n`);
};

/** sbd(8) create, dump, list and allocate. create never prompts; if killed midway, it writes only the header. */
export const sbd: ProgramHandler = ({ world, machine, args, midway }) => {
  const options = getopt(args, [], ['-d', '-1', '-2', '-3', '-4']);
  const device = options.value('-d');
  const [verb = '', node = ''] = options.operands;
  if (!['create', 'dump', 'list', 'allocate'].includes(verb))
    return fail(1, 'sbd: only create, dump, list and allocate are simulated');
  if (device === undefined) return succeed();
  const image = findBackingImage(machine, device);
  if (image === undefined) {
    const output = verb === 'create' ? `Failed to init device ${device}` : `== disk ${device} unreadable!`;
    return fail(1, `${output}\n${seeLogsMessage}`);
  }
  const bytes = readHeader(world, machine, device);
  if (verb === 'dump') return dumpHeader(bytes, device);
  if (verb === 'list') {
    if (!bytes) return fail(1, `== Slots on disk ${device} NOT dumped\n${seeLogsMessage}`);
    return succeed(
      readSlotOwners(world, machine, device)
        .map((name, n) => `${n}\t${name}\tclear\t\n`)
        .join(''),
    );
  }
  if (verb === 'allocate') {
    if (!bytes || node === '') return fail(1, seeLogsMessage);
    const trying = `Trying to allocate slot for ${node} on device ${device}.\n`;
    allocateSlot(world, machine, device, node);
    return succeed(`${trying}Slot for ${node} has been allocated on ${device}.\n`);
  }
  const output =
    `Initializing device ${device}\n` +
    'Creating version 2.1 header on device 3\n' +
    `Initializing ${slotCount} slots on device 3\n`;
  if ((world.dom0.tree.stat(image)?.size ?? 0) < getSlotOffset(slotCount))
    return fail(1, `Failed to init device ${device}\n${seeLogsMessage}`, output);
  const seconds = (flag: string, fallback: number) => Number(options.value(flag) ?? fallback);
  const timeouts = {
    watchdog: seconds('-1', 5),
    allocate: seconds('-2', 2),
    loop: seconds('-3', 1),
    msgwait: seconds('-4', 10),
  };
  const uuid = createHash('md5').update(`${image} ${world.state.clock}`).digest('hex');
  world.images.clear(image);
  delete world.state.gfs2[image];
  writeImageBytes(world, image, buildHeader(timeouts, uuid), 0);
  midway();
  writeImageBytes(world, image, Buffer.alloc(getSlotOffset(slotCount) - sectorBytes), sectorBytes);
  return succeed(
    `${output}Device ${device} is initialized.\n` +
      'Did you check sbd service down on all nodes before? If not do so now and restart afterwards.\n',
  );
};

/**
 * Starts sbd.service, which requires a watchdog. If a disk is configured, it must have a valid header, and the node
 * claims a slot on it.
 */
export function startSbd(world: SimulatedWorld, machine: SimulatedMachine): DaemonStartResult {
  const text = machine.tree.readText('/etc/default/sbd') ?? '';
  const value = (name: string) => new RegExp(`^${name}="?([^"\n]*)"?$`, 'm').exec(text)?.[1] ?? '';
  const watchdog = value('SBD_WATCHDOG_DEV') || '/dev/watchdog';
  const device = value('SBD_DEVICE');
  if (!machine.tree.has(watchdog))
    return {
      is: 'failed',
      lines: [`error: watchdog_init: Cannot open watchdog device '${watchdog}': No such file or directory (2)`],
    };
  if (device === '') return { is: 'running' };
  const image = findBackingImage(machine, device);
  // sbd waits for the disk longer than systemd waits for sbd, so the start fails.
  if (image === undefined || !readHeader(world, machine, device))
    return {
      is: 'failed',
      lines: ['error: open_any_device: No devices were available at start-up within 120 seconds.'],
    };
  const name = machine.tree.readText('/etc/hostname')?.trim() ?? machine.name;
  allocateSlot(world, machine, device, name);
  return { is: 'running' };
}
