import { randomUUID } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { UsageError, fail, getopt, type ProgramHandler, succeed } from './call.ts';
import { findPacemakerCluster } from './pacemaker-cluster.ts';
import { listRunningGuests, findBackingImage } from './guests.ts';
import { isRedHat } from './red-hat/release.ts';
import type { SimulatedWorld } from './world.ts';

/** blkid(8) with `-c /dev/null` or `-p -o export`. Exits silently with 2 if it finds nothing (measured). */
export const blkid: ProgramHandler = ({ world, machine, args }) => {
  const options = getopt(args, ['-p'], ['-o', '-c']);
  const [device = ''] = options.operands;
  const isExport = options.has('-p') && options.value('-o') === 'export';
  if (!isExport && options.value('-c') !== '/dev/null')
    throw new UsageError('simulated with -c /dev/null or -p -o export');
  const image = findBackingImage(machine, device);
  if (image === undefined) return fail(2, `blkid: error: ${device}: No such file or directory`);
  const gfs2 = world.state.gfs2[image];
  if (!gfs2 && world.images.findFilesystemRoot(image) === undefined) return { code: 2 };
  const found = gfs2
    ? { LABEL: gfs2.table, UUID: gfs2.uuid, BLOCK_SIZE: '4096', TYPE: 'gfs2' }
    : { UUID: '6c3d0b1e-0000-4000-8000-000000000001', BLOCK_SIZE: '4096', TYPE: 'ext4' };
  const fields = Object.entries(found);
  return isExport
    ? succeed([['DEVNAME', device], ...fields].map((pair) => `${pair.join('=')}\n`).join(''))
    : succeed(`${device}: ${fields.map(([name, value]) => `${name}="${String(value)}"`).join(' ')}\n`);
};

/** Returns the minimum disk size for mkfs.gfs2 3.5. Measured: 2 journals fit in 40 MiB, and 16 in 300 MiB. */
export const getMinGfs2Bytes = (journals: number) => (8 + 16 * journals) * 1024 ** 2;

export const mkfsGfs2: ProgramHandler = ({ world, machine, args, midway }) => {
  const options = getopt(args, ['-O'], ['-p', '-t', '-j']);
  const [device = ''] = options.operands;
  const table = options.value('-t') ?? '';
  const journals = Number(options.value('-j') ?? 1);
  const image = findBackingImage(machine, device);
  if (image === undefined) return fail(255, `Error: '${device}': No such file or directory`);
  if (!options.has('-O')) return fail(255, 'Aborted.', 'Are you sure you want to proceed? [y/n]');
  if (!/^[A-Za-z0-9_-]{1,32}:[A-Za-z0-9_-]{1,30}$/.test(table)) return fail(255, `Invalid lock table name`);
  if (listRunningGuests(world).some(({ running }) => running?.mounts?.some((mount) => mount.image === image)))
    return fail(255, `Error: '${device}': Device or resource busy`);
  const { tree } = world.dom0;
  if ((tree.stat(image)?.size ?? 0) < getMinGfs2Bytes(journals)) return fail(255, 'gfs2 will not fit on this device.');
  midway();
  world.images.clear(image);
  mkdirSync(world.images.getContentsPath(image), { recursive: true });
  world.state.gfs2[image] = { table, journals, uuid: randomUUID() };
  return succeed(
    `Device:                    ${device}\n` +
      `Journals:                  ${journals}\n` +
      `Lock table:                "${table}"\n`,
  );
};

/** Mounts and unmounts the shared filesystems, as Pacemaker would have done by now. */
export function reconcileGfs2Mounts(world: SimulatedWorld): void {
  if (Object.keys(world.state.gfs2).length === 0) return;
  const machines = listRunningGuests(world);
  for (const guest of machines) {
    const { running } = guest;
    // On Red Hat, the gfs2 init script mounts them instead.
    if (!running || isRedHat(guest.tree)) continue;
    const cluster = findPacemakerCluster(world, guest);
    const desired = cluster?.listFilesystems(guest) ?? [];
    const found = desired.flatMap(({ device, directory }) => {
      const image = findBackingImage(guest, device);
      const gfs2 = image === undefined ? undefined : world.state.gfs2[image];
      const belongsToCluster = gfs2?.table.startsWith(`${cluster?.name}:`);
      if (image === undefined || !gfs2 || !belongsToCluster) return [];
      // Each mount needs its own journal. If none is free, it fails until crm_resource --cleanup.
      const others = machines.filter(
        (other) => other.name !== guest.name && other.running?.mounts?.some((mount) => mount.image === image),
      );
      if (running.mounts?.some((mount) => mount.image === image)) return [{ image, at: directory }];
      if (running.mountFailed || others.length >= gfs2.journals) {
        running.mountFailed = true;
        return [];
      }
      return [{ image, at: directory }];
    });
    if (desired.length === 0) delete running.mountFailed;
    if (found.length > 0) running.mounts = found;
    else delete running.mounts;
  }
}
