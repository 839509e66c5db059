import { readFileBytes } from '../../facts/file-bytes.ts';
import { createHash } from 'node:crypto';
import { readDiskSpace } from '../../facts/machine.ts';
import { DEFAULT_SHARED_DISKS } from '../../config/resolve-lab.ts';
import type { ConfigError } from '../../config/config-errors.ts';
import type { LabSpec } from '../../config/schema/index.ts';
import { getPrimaryGuest, hasNewGuests, type Lab, type SharedStorage } from '../../config/lab.ts';
import { MiB } from '../../config/sizes.ts';
import { command, type CommandChange, placeholderChange, decodeText, wait } from '../../model/change.ts';
import { readIfReachable, RefusedError } from '../../model/errors.ts';
import type { HostName, HostReader } from '../../model/host.ts';
import { filterAsync } from '../../util/async-arrays.ts';
import { runOrThrow } from '../../util/run-or-throw.ts';
import type { Task, Verification } from '../../model/step.ts';
import { readOwnershipXattr } from '../../steps/ownership.ts';
import { task } from '../../steps/task.ts';
import { assertDiskBlank } from './assert-blank.ts';
import {
  parseGfs2Directory,
  parseGfs2Superblock,
  gfs2SuperblockOffset,
  gfs2SuperblockLength,
} from './gfs2-superblock.ts';
import { advise, labCommand, labSsh, verbatim } from '../../model/hint.ts';

/**
 * Creates a GFS2 filesystem on a blank disk. An existing one is reused only if its lock table is for this cluster.
 * @param relabel - the command that changes an existing filesystem's lock table, shown in the hint
 */
export function ensureGfs2Filesystem(
  lab: Lab,
  { table, disk }: SharedStorage,
  mkfs: CommandChange,
  relabel: string,
): Task {
  const device = `/dev/${disk.device}`;
  return task(
    { title: `Create a GFS2 filesystem on ${device}`, expectedChanges: [{ ...mkfs, onlyIf: 'it is blank' }] },
    async ({ host, on }) => {
      const found = await readGfs2Info(host, device);
      if (!found) await assertDiskBlank(host, device, ['GFS2', 'storage: none']);
      else if (!belongsToCluster(found.table, lab))
        throw new RefusedError(
          `the cluster cannot mount the GFS2 filesystem on ${device}: its lock table is ${found.table}, not ${table}`,
          advise(
            'the lock table must start with the cluster name; to relabel the filesystem, run this on one guest: ',
            verbatim(relabel),
          ),
        );
      // An interrupted mkfs.gfs2 leaves a superblock but no journal count. In that case, recreate the filesystem.
      if (found?.journals !== undefined) return [];
      // That explanation cannot be assumed for a filesystem that someone else may have created.
      const isAdopted =
        found && (found.table !== table || (await readOwnershipXattr(on(lab.firstHost.name), disk.path, 'before')));
      const destroys = isAdopted ? `the GFS2 filesystem on ${device} (no journals found)` : undefined;
      // Check every guest's mounts, because mkfs.gfs2 only sees local ones.
      const mounts = await Promise.all(lab.guests.map(({ name }) => on(name).readFile('/proc/mounts')));
      const guestWithMount = lab.guests.find((_, n) => decodeText(mounts[n])?.includes(`${device} `))?.name;
      if (guestWithMount === undefined) return [{ ...mkfs, destroys }];
      throw new RefusedError(
        `${device} is mounted on ${guestWithMount}`,
        advise('to unmount it, run: ', labSsh(guestWithMount, 'umount', device)),
      );
    },
  );
}

/** A lock table has the form CLUSTER:NAME, where the user may choose any NAME. */
const belongsToCluster = (table: string, lab: Lab) => table.startsWith(`${lab.name}:`);

/**
 * The size of an added journal. gfs2_jadd(8) rejects smaller sizes, even though mkfs.gfs2 can create 8 MiB journals
 * (gfs2-utils 3.5.0).
 */
const journalSizeMiB = 32;

/**
 * Adds any missing journals. Each guest needs one to mount the filesystem, and gfs2_jadd(8) only works on a mounted
 * filesystem.
 * @param ifUnmounted - what to do if no guest has mounted the disk; with `skip`, a later step adds the journals
 */
export function ensureGfs2Journals(
  on: HostName,
  lab: Lab,
  { directory, disk }: SharedStorage,
  ifUnmounted: 'skip' | 'wait',
): Task {
  const device = `/dev/${disk.device}`;
  const hint = advise(
    'add the journals on a node that has the filesystem mounted: ',
    labSsh(on, 'gfs2_jadd', '-j', '1', '-J', String(journalSizeMiB), directory),
  );
  const step = { title: 'Add a GFS2 journal for each new guest', waitPolicy: { timeoutMs: 180_000, hint } };
  const add =
    `for each new guest: gfs2_jadd -j 1 -J ${journalSizeMiB} ${directory}; ` + `sync; blockdev --flushbufs ${device}`;
  const expectedChanges = ifUnmounted === 'wait' && hasNewGuests(lab) ? [placeholderChange(add)] : [];
  return task({ ...step, expectedChanges }, async (readers) => {
    const found = await readGfs2Info(readers.host, device);
    // `ensureGfs2Filesystem` creates the filesystem and rejects one that belongs to another cluster.
    if (found?.journals === undefined || !belongsToCluster(found.table, lab)) return [];
    const missing = lab.guests.length - found.journals;
    if (missing <= 0) return [];
    // If all nodes have just started, a new one may have taken the journal that `on` needs.
    const nodes = new Set([on, ...lab.guests.map(({ name }) => name)]);
    const [mounted] = await filterAsync([...nodes], async (name) => {
      const mounts = await readIfReachable(() => readers.on(name).readFile('/proc/mounts'));
      return decodeText(mounts)?.includes(` ${directory} gfs2 `);
    });
    if (mounted === undefined)
      return ifUnmounted === 'skip'
        ? []
        : [wait('no guest has mounted the GFS2 filesystem', 'wait for a guest to mount the GFS2 filesystem')];
    const { free } = await readDiskSpace(readers.on(mounted), directory);
    const where = mounted === on ? {} : { on: mounted };
    const size = missing * journalSizeMiB;
    if (free < size * MiB)
      throw new RefusedError(
        `${missing === 1 ? 'an extra GFS2 journal needs' : `${missing} extra GFS2 journals need`} ${size} MiB, ` +
          `but ${directory} has only ${Math.floor(free / MiB)} MiB free`,
        advise(
          `free up space in ${directory}, or run `,
          labCommand('destroy'),
          ` and increase the size of disks.${disk.name} in lab.yaml`,
        ),
      );
    return [
      command(['gfs2_jadd', '-j', String(missing), '-J', String(journalSizeMiB), directory], {
        ...where,
        why:
          `gfs2_jadd -j ${missing} -J ${journalSizeMiB} ${directory}  ` +
          `(${found.journals} journals for ${lab.guests.length} guests)`,
      }),
      // Journals are counted by reading the device directly, so flush the kernel's buffers.
      command(['sync'], where),
      command(['blockdev', '--flushbufs', device]),
    ];
  });
}

/**
 * Reads the lock table and journal count. gfs2_edit(8) lists all journals in one quick call, but not on RHEL 5,
 * where the filesystem's directories are read with od(1) instead.
 * @returns undefined if the disk has no GFS2 filesystem; `journals` is undefined if mkfs.gfs2 was interrupted
 * @throws RefusedError if the disk cannot be read
 */
async function readGfs2Info(host: HostReader, device: string) {
  const [superblock, edit] = await Promise.all([
    readDeviceSuperblock(host, device),
    host.read(['gfs2_edit', '-p', 'jindex', device]),
  ]);
  if (!superblock) return undefined;
  const { table, master, blockSize } = superblock;
  if (edit.code === 0) return { table, journals: new Set(edit.stdout.match(/\bjournal\d+\b/g)).size };
  const readDirectoryBlock = async (block: number) =>
    parseGfs2Directory(await readDeviceBytes(host, device, block * blockSize, blockSize));
  const masterBlocks = (await readDirectoryBlock(master))?.blocks;
  const jindexBlock = masterBlocks?.get('jindex');
  // mkfs.gfs2 creates the quota file last. The jindex directory has one entry per journal, plus `.` and `..`.
  const journalIndex =
    jindexBlock !== undefined && masterBlocks?.has('quota') ? await readDirectoryBlock(jindexBlock) : undefined;
  return { table, journals: journalIndex && journalIndex.entries - 2 };
}

const readDeviceSuperblock = async (host: HostReader, device: string) =>
  parseGfs2Superblock(await readDeviceBytes(host, device, gfs2SuperblockOffset, gfs2SuperblockLength));

async function readDeviceBytes(host: HostReader, device: string, from: number, length: number): Promise<Buffer> {
  const { code, bytes, stderr } = await readFileBytes(host, device, from, length);
  if (code === 0) return bytes;
  throw new RefusedError(
    `cannot determine the contents of ${device}: ${stderr.trim() || `od exited with code ${code}`}`,
    advise(
      'to inspect the disk, run: ',
      labSsh(host.name, 'fdisk', '-l', device),
      '; to leave it untouched, set storage to "none" in lab.yaml',
    ),
  );
}

/**
 * Checks that the shared disk in lab.yaml is suitable for GFS2.
 * @param bytesPerJournal - the space that mkfs.gfs2 needs for each journal, with some headroom
 * @param maxNameLength - the longest filesystem name that mkfs.gfs2 accepts in the lock table
 */
export function validateGfs2Config(
  { storage, disks, guests }: LabSpec,
  { bytesPerJournal, maxNameLength }: { readonly bytesPerJournal: number; readonly maxNameLength: number },
): readonly ConfigError[] {
  if (storage === 'none') return [];
  const name = storage?.disk ?? 'shared';
  if (!Object.hasOwn(disks, name)) {
    // With the default `storage` setting, a filesystem is created only if there is a disk named `shared`.
    if (storage === undefined || (name === 'shared' && storage.directory === '/shared')) return [];
    const message = `unknown disk "${name}"; available disks: ${Object.keys(disks).join(', ') || '(none defined)'}`;
    return [{ path: ['storage', 'disk'], message }];
  }
  const hint = 'to leave the disk unformatted, set storage to "none" in lab.yaml';
  const errors: ConfigError[] = [];
  if (name.length > maxNameLength) {
    const expected = `a name of at most ${maxNameLength} characters (a GFS2 limit)`;
    errors.push({ path: ['disks', name], at: 'key', found: name, expected, hint });
  }
  const minBytes = bytesPerJournal * Object.keys(guests).length;
  if ((disks[name]?.size ?? DEFAULT_SHARED_DISKS.get(name)?.bytes ?? 0) < minBytes) {
    const expected = `at least ${minBytes / MiB}M, to fit one GFS2 journal per guest`;
    errors.push({ path: ['disks', name, 'size'], expected, hint });
  }
  return errors;
}

/** Verifies that the guests share one filesystem: each writes a temporary file, which all the others read. */
export function verifySharedStorage(lab: Lab, { directory, table, disk }: SharedStorage): Verification {
  const names = lab.guests.map(({ name }) => name);
  const testFilePath = (name: string) => `${directory}/.cluster-lab-${name}`;
  return {
    title: 'Test shared disk reads and writes across guests',
    changes: [placeholderChange(`write ${testFilePath('NAME')} on each guest, read it on the others, then remove it`)],
    async basis(readers) {
      const superblock = await readDeviceSuperblock(readers.host, `/dev/${disk.device}`);
      const basis = [table, directory, superblock?.uuid, lab.guests.map((guest) => guest.uuid)];
      return createHash('sha256').update(JSON.stringify(basis)).digest('hex');
    },
    async run(host) {
      const transcript: string[] = [];
      for (const name of names) {
        await host(name).writeFile(testFilePath(name), Buffer.from(name), 0o600);
        transcript.push(`${name}# write ${testFilePath(name)}`);
      }
      for (const reader of names) {
        const read = await Promise.all(names.map((writer) => host(reader).readFile(testFilePath(writer))));
        for (const [n, writer] of names.entries()) {
          const found = decodeText(read[n]);
          transcript.push(`${reader}# cat ${testFilePath(writer)}: ${found ?? 'no such file'}`);
          if (found === writer) continue;
          const message = `${reader} cannot see what ${writer} wrote to ${testFilePath(writer)}`;
          const hint = 'check that the filesystem is mounted on every guest: cat /proc/mounts';
          return { passed: false, layer: 'shared disk', message, hint, transcript };
        }
      }
      await runOrThrow(host(getPrimaryGuest(lab).name), ['rm', '-f', ...names.map(testFilePath)]);
      return { passed: true, message: "all guests can read each other's writes", transcript };
    },
  };
}
