import { type Fault, getTargetGuest, type FaultRequest, type FaultCommands } from './fault.ts';
import { sh } from '../../model/sh.ts';
import diskErrorsScript from './disk-errors.sh';
import type { Argv } from '../../model/host.ts';
import { libvirtUri } from '../../config/lab.ts';
import { listGuestDataDisks } from '../../config/nodes.ts';
import { invalidInput } from '../../model/errors.ts';

/** Returns a virsh(1) command line for the target guest. */
const targetGuestVirshArgv = (request: FaultRequest, command: string, ...args: readonly string[]): Argv => [
  'virsh',
  '-c',
  libvirtUri,
  command,
  getTargetGuest(request).name,
  ...args,
];

/**
 * Returns the guest's device name, such as vdb, for the disk argument. Defaults to the root disk.
 * @throws InvalidInputError
 */
function getTargetDiskDevice(request: FaultRequest): string {
  const { lab, args } = request;
  const name = args[1];
  if (name === undefined) return `${lab.firstHost.disks}a`;
  const disks = listGuestDataDisks(lab, getTargetGuest(request));
  const disk = disks.find((candidate) => candidate.name === name);
  if (disk) return disk.device;
  throw invalidInput(
    'lab fault',
    `unknown disk "${name}"; available disks: ${disks.map((candidate) => candidate.name).join(', ')}`,
  );
}

/**
 * Builds fault commands that throttle the target disk.
 * @param limit - a `virsh blkdeviotune` option
 */
function buildDiskThrottleCommands(request: FaultRequest, limit: string, value: number): FaultCommands {
  const set = (to: number) =>
    targetGuestVirshArgv(request, 'blkdeviotune', getTargetDiskDevice(request), '--live', limit, String(to));
  // 0 removes the limit.
  return { on: [getTargetGuest(request).host], inject: set(value), clear: set(0) };
}

/** The faults that affect a guest's disk. */
export const diskFaults = {
  'slow-disk': {
    usage: '<guest> [disk]',
    requiresVm: true,
    description: "throttle a guest's disk (by default, the root disk) to 5 IOPS, e.g. `slow-disk molly shared`",
    expectedEffect: 'reads and writes are much slower; resource operations may time out',
    requires: 'a KVM host',
    buildCommands: (request) => buildDiskThrottleCommands(request, '--total-iops-sec', 5),
  },
  'frozen-disk': {
    usage: '<guest> [disk]',
    requiresVm: true,
    description: "stall all I/O on a guest's disk, e.g. `frozen-disk molly shared`",
    expectedEffect: 'reads and writes hang; the cluster notices only if a resource uses the disk',
    requires: 'a KVM host',
    buildCommands: (request) => buildDiskThrottleCommands(request, '--total-bytes-sec', 1),
  },
  'disk-errors': {
    usage: '<guest> [disk]',
    requiresVm: true,
    description: "make every write to a guest's disk fail, e.g. `disk-errors molly shared`",
    expectedEffect: 'programs report "Input/output error"; a filesystem may become read-only until the guest restarts',
    requires: 'a KVM host',
    buildCommands(request) {
      // vda is disk 0, vdb is disk 1.
      const number = String(getTargetDiskDevice(request).charCodeAt(2) - 'a'.charCodeAt(0));
      const scriptArgv = (action: 'begin' | 'end') =>
        sh(diskErrorsScript, number, action, ...targetGuestVirshArgv(request, 'qemu-monitor-command'));
      return { on: [getTargetGuest(request).host], inject: scriptArgv('begin'), clear: scriptArgv('end') };
    },
  },
} satisfies Readonly<Record<string, Fault>>;
