import { type Change, command } from '../model/change.ts';
import { LabError, NotReadyError, RefusedError } from '../model/errors.ts';
import type { HostReader } from '../model/host.ts';
import type { Task } from '../model/step.ts';
import { task } from './task.ts';
import { advise, verbatim } from '../model/hint.ts';

/** A device is considered empty if it starts with this many MiB of zeros. */
const comparedMiB = 10;
const wipeArgv = (device: string) => ['dd', 'if=/dev/zero', `of=${device}`, 'bs=1M', `count=${comparedMiB}`] as const;

async function readFilesystemUuid(host: HostReader, path: string): Promise<string> {
  return (await host.read(['blkid', '-p', '-o', 'value', '-s', 'UUID', path])).stdout.trim();
}

/**
 * Copies the base image to a block device. The guest's UUID is set last to mark the copy as complete; a partial
 * copy still has the image's UUID.
 * @throws RefusedError during planning if the device contains any other data
 */
export function ensureImageOnBlockDevice(
  title: string,
  { from, device, uuid }: { from: string; device: string; uuid: string },
): Task {
  return task({ title }, async ({ host }) => {
    const [deviceUuid, imageUuid, zeros] = await Promise.all([
      readFilesystemUuid(host, device),
      readFilesystemUuid(host, from),
      host.read(['cmp', '-n', String(comparedMiB * 1024 ** 2), device, '/dev/zero']),
    ]);
    if (deviceUuid === uuid) return [];
    // cmp(1) exits with 1 if the files differ, and with 2 if it cannot read them.
    if (zeros.code > 1 && !(await host.stat(device))) throw new NotReadyError(device, `${device} does not exist`);
    if (zeros.code > 1) throw new LabError(`cannot read ${device} on ${host.name}: ${zeros.stderr.trim()}`);
    if (zeros.code !== 0 && (deviceUuid === '' || deviceUuid !== imageUuid)) {
      const hint = advise(
        'if the data is no longer needed, clear the device by running: ',
        verbatim(wipeArgv(device).join(' ')),
      );
      throw new RefusedError(`${device} contains data that was not written by lab`, hint);
    }
    return [
      command(['qemu-img', 'convert', '-n', '-f', 'raw', '-O', 'raw', from, device], {
        timeoutMs: 1_800_000,
        creates: device,
      }),
      command(['tune2fs', '-U', uuid, device], { creates: device }),
    ];
  });
}

/** Returns the changes that wipe a guest's root filesystem from its block device, provided that lab wrote it. */
export async function planBlockDeviceWipe(host: HostReader, device: string, uuid: string): Promise<readonly Change[]> {
  return (await readFilesystemUuid(host, device)) === uuid ? [command(wipeArgv(device), { destroys: device })] : [];
}
