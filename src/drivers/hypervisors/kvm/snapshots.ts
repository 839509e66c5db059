import { readDiskSpace } from '../../../facts/machine.ts';
import { assertNoUnfinishedRestore, readUnfinishedRestore } from '../../../facts/unfinished-restore.ts';
import { assertNoUnfinishedSave, readUnfinishedSave } from '../../../facts/unfinished-save.ts';
import { isDevicePath, type Lab } from '../../../config/lab.ts';
import { getHostPaths } from '../../../config/paths.ts';
import { command } from '../../../model/change.ts';
import { RefusedError } from '../../../model/errors.ts';
import type { HostReader } from '../../../model/host.ts';
import type { Snapshot, SnapshotDriver } from '../../../model/snapshots.ts';
import { task } from '../../../steps/task.ts';
import { isDomainAlive, isDomainShutOff, savedToFileState } from '../hypervisor-driver.ts';
import { findReplacedDisk } from '../hardware.ts';
import { libvirtClient } from '../libvirt/connection.ts';
import { restoreSnapshotCommand } from './restore.ts';
import { abandonSaveCommand, ensureSavedGuestsResumed, saveSnapshotCommand } from './save.ts';
import { type Hint, advise, labCommand, labUp } from '../../../model/hint.ts';

/*
 * A snapshot is a host directory with each running guest's memory (molly.save) and a copy of every disk. The guests
 * are paused and resumed together, so that none of them is presumed dead and fenced.
 *
 * The copies are raw images rather than qcow2 overlays, because lab edits stopped guests' disks and can only do
 * that with raw images.
 */

export function createKvmSnapshotter(lab: Lab): SnapshotDriver {
  const directory = getHostPaths(lab).snapshots;
  const otherDisks = [...lab.disks, ...lab.guests.flatMap((guest) => guest.disks)];
  const disks = [...lab.guests.map(({ disk }) => disk), ...otherDisks.map(({ path }) => path)];
  const names = lab.guests.map(({ name }) => name);

  return {
    on: lab.firstHost.name,

    async list(on) {
      const host = on(lab.firstHost.name);
      const saved = ((await host.list(directory)) ?? []).filter((name) => !name.startsWith('.'));
      const found = await Promise.all(saved.map((name) => readSnapshot(host, directory, name)));
      return found.sort((a, b) => a.at.localeCompare(b.at));
    },

    save: (name) =>
      task({ title: `Save snapshot ${name}`, provides: names }, async ({ host }) => {
        if (await host.stat(`${directory}/${name}`)) return [];
        await Promise.all([assertNoUnfinishedRestore(host, lab), assertNoUnfinishedSave(host, lab)]);
        assertCanSnapshot(lab, disks, advise('to apply lab.yaml, run: ', labUp));
        const guests = await readRunningGuests(host, lab);
        await assertEnoughSpace(host, lab, disks, guests);
        return [saveSnapshotCommand(lab, name, guests, disks)];
      }),

    resume: (...args) => ensureSavedGuestsResumed(lab, disks, ...args),

    restore: (name) =>
      task({ title: `Restore snapshot ${name}`, provides: names, once: true }, async ({ host }) => {
        const hint = advise("edit lab.yaml to match the snapshot's guests and disks, then run: ", labUp);
        assertCanSnapshot(lab, disks, hint);
        const from = `${directory}/${name}`;
        const [files = [], saving] = await Promise.all([host.list(from), readUnfinishedSave(host, lab)]);
        const now = await readRunningGuests(host, lab, saving !== undefined);
        const abandon = saving === undefined ? [] : [abandonSaveCommand(lab, saving)];
        const then = files.flatMap((file) => /^(.+)\.save$/.exec(file)?.[1] ?? []);
        const copies = files.filter((file) => !file.endsWith('.save'));
        const expected = disks.map((path) => path.slice(path.lastIndexOf('/') + 1)).sort();
        if (copies.join() === expected.join())
          return [...abandon, restoreSnapshotCommand(lab, name, { now, then, disks: copies })];
        const message = `snapshot ${name} contains disks ${copies.join(', ')}, but the lab has ${expected.join(', ')}`;
        throw new RefusedError(message, hint);
      }),

    remove: (name) => ensureSnapshotDeleted(lab, directory, name),
  };
}

function ensureSnapshotDeleted(lab: Lab, directory: string, name: string) {
  return task({ title: `Delete snapshot ${name}` }, async ({ host }) => {
    const path = `${directory}/${name}`;
    // Rename the directory first, so that a partly deleted one never looks like a snapshot. `list` skips dotfiles.
    const trash = `${directory}/.trash`;
    const emptyTrash = command(['rm', '-rf', trash]);
    const leftovers = (await host.stat(trash)) ? [emptyTrash] : [];
    if (!(await host.stat(path))) return leftovers;
    if ((await readUnfinishedRestore(host, lab)) === name) await assertNoUnfinishedRestore(host, lab);
    if ((await readUnfinishedSave(host, lab)) === name) await assertNoUnfinishedSave(host, lab);
    return [...leftovers, command(['mv', path, trash], { destroys: `snapshot ${name}` }), emptyTrash];
  });
}

/**
 * Reads the names of the running guests.
 * @param isSaving - whether a save is unfinished, which accounts for guests that are saved to a file
 * @throws RefusedError if a guest is neither running nor fully shut off, or if one of its disks has been replaced
 */
async function readRunningGuests(host: HostReader, lab: Lab, isSaving = false): Promise<readonly string[]> {
  const names = lab.guests.map(({ name }) => name);
  const [states, definitions] = await Promise.all([
    libvirtClient.readStates(host),
    libvirtClient.readDefinitions(host),
  ]);
  for (const guest of lab.guests) {
    const disk = findReplacedDisk(lab, guest, definitions.get(guest.name));
    if (disk)
      throw new RefusedError(
        `${guest.name} is using disk ${disk.path}, which was not created by lab`,
        `if it is a snapshot overlay, merge it while ${guest.name} is running: ` +
          libvirtClient.virshArgv('blockcommit', guest.name, disk.device, '--active', '--pivot').join(' '),
      );
  }
  const isOff = (state: string | undefined) => isDomainShutOff(state) || (isSaving && state === savedToFileState);
  const unreadyGuest = names.find((name) => !isDomainAlive(states.get(name)) && !isOff(states.get(name)));
  if (unreadyGuest !== undefined)
    throw new RefusedError(
      `${unreadyGuest} is ${states.get(unreadyGuest) ?? 'not defined'}`,
      advise('to start the guest, run: ', labUp),
    );
  return names.filter((name) => isDomainAlive(states.get(name)));
}

async function readSnapshot(host: HostReader, directory: string, name: string): Promise<Snapshot> {
  const path = `${directory}/${name}`;
  const files = ((await host.list(path)) ?? []).map((file) => `${path}/${file}`);
  const [stat, bytes] = await Promise.all([host.stat(path), readAllocatedBytes(host, files)]);
  return {
    name,
    size: `${(bytes / 1024 ** 3).toFixed(2)} GiB`,
    // The Swedish format is 2026-11-23 02:45:01, which also sorts by time.
    at: new Date((stat?.modified ?? 0) * 1000).toLocaleString('sv-SE'),
  };
}

/** Reads the total disk usage of the given files, excluding holes. */
async function readAllocatedBytes(host: HostReader, paths: readonly string[]): Promise<number> {
  const stats = await Promise.all(paths.map((path) => host.stat(path)));
  return stats.reduce((sum, stat) => sum + (stat?.allocated ?? 0), 0);
}

/**
 * A snapshot must include all guests, because any guest that was left out would fence the others.
 * @throws RefusedError if the host's guests do not match lab.yaml, or if a disk is a block device, which lab cannot
 *   copy
 */
function assertCanSnapshot(lab: Lab, disks: readonly string[], hint: Hint): void {
  const device = disks.find(isDevicePath);
  if (device !== undefined)
    throw new RefusedError(
      `cannot snapshot block device ${device}`,
      "use the device's native snapshot tool, such as lvcreate -s",
    );
  if (lab.existing.length === lab.guests.length && lab.leaving.length === 0) return;
  throw new RefusedError(`the guests in lab.yaml do not match those on ${lab.firstHost.name}`, hint);
}

/** @throws RefusedError if the host does not have enough space for a snapshot */
async function assertEnoughSpace(
  host: HostReader,
  lab: Lab,
  disks: readonly string[],
  alive: readonly string[],
): Promise<void> {
  const { state } = getHostPaths(lab);
  const [{ free }, bytes] = await Promise.all([readDiskSpace(host, state), readAllocatedBytes(host, disks)]);
  const memory = lab.guests.reduce((sum, { name, memoryMiB }) => sum + (alive.includes(name) ? memoryMiB : 0), 0);
  const needed = Math.ceil(bytes / 1024 ** 2) + memory;
  // `free` is NaN if the directory does not exist yet. The comparison is then false, which skips the check.
  if (!(needed * 1024 ** 2 > free)) return;
  throw new RefusedError(
    `the snapshot needs up to ${needed} MiB, but only ${Math.floor(free / 1024 ** 2)} MiB is free in ${state}`,
    advise('free up disk space, or delete a snapshot: ', labCommand('snapshot', 'delete', 'NAME')),
  );
}
