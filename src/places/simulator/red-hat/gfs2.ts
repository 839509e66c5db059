import { type ProgramCall, succeed, type ProgramResult } from '../call.ts';
import { listRunningGuests, findBackingImage } from '../guests.ts';
import type { SharedMount, RunningDomain } from '../state.ts';
import type { SimulatedMachine, SimulatedWorld } from '../world.ts';
import { getCmanState, getCmanQuorum } from './cman.ts';
import { readRhelMajorVersion } from './release.ts';
import { formatInitStatusLine } from './init-script-output.ts';

/** The gfs2 init script (gfs2/init.d in the cluster project). It exits with 0 even if a mount fails. */

const lockFile = '/var/lock/subsys/gfs2';

interface FstabEntry {
  readonly device: string;
  readonly at: string;
  readonly options: string;
}

/** Reads the fstab(5) entries that the script mounts: type gfs2, without noauto. */
function readFstabEntries({ tree }: SimulatedMachine): readonly FstabEntry[] {
  const rows = (tree.readText('/etc/fstab') ?? '').split('\n').filter((line) => !line.startsWith('#'));
  return rows.flatMap((row) => {
    const [device = '', at = '', type, options = ''] = row.trim().split(/\s+/);
    return type === 'gfs2' && !options.includes('noauto') ? [{ device, at, options }] : [];
  });
}

const getMounts = ({ running }: SimulatedMachine) => running?.mounts ?? [];

/** mount.gfs2(8). Returns the mount or the error messages (gfs2/mount/util.c). */
function mount(
  world: SimulatedWorld,
  machine: SimulatedMachine,
  { device, at, options }: FstabEntry,
): SharedMount | readonly string[] {
  const formatErrors = (...lines: string[]) => lines.map((line) => `/sbin/mount.gfs2: ${line}\n`);
  const refused = (...lines: string[]) => formatErrors(...lines, 'error mounting lockproto lock_dlm');
  const image = findBackingImage(machine, device);
  const gfs2 = image === undefined ? undefined : world.state.gfs2[image];
  if (!machine.tree.isDirectory(at)) return [`mount: mount point ${at} does not exist\n`];
  if (image === undefined) return formatErrors(`can't open ${device}: No such file or directory`);
  if (!gfs2) return formatErrors(`not a GFS2 filesystem`);
  const cman = getCmanState(machine);
  if (!cman?.fenceDomain) {
    // mount.gfs2 waits 10 s for gfs_controld, which is not running if the node's startup was interrupted.
    return refused(...Array<string>(10).fill('waiting for gfs_controld to start'), 'gfs_controld not running');
  }
  if (!gfs2.table.startsWith(`${cman.cluster}:`)) return refused('fs is for a different cluster');
  if (!getCmanQuorum(world, machine).quorate) return refused('node not a member of the default fence domain');
  const failed = (reason: string) => formatErrors(`error mounting ${device} on ${at}: ${reason}`);
  if (gfs2.unfinished) return failed('Invalid argument');
  const activeMounts = listRunningGuests(world).flatMap((other) =>
    getMounts(other).filter((active) => active.image === image),
  );
  const journalIds = Array.from({ length: gfs2.journals }, (_, n) => n);
  const journal = journalIds.find((n) => activeMounts.every((active) => active.gfs2?.journal !== n));
  if (journal === undefined) return formatErrors('Too many nodes mounting filesystem, no free journals');
  return { image, at, gfs2: { device, options, journal } };
}

/** Runs `mount -a -t gfs2`. If it is killed midway, everything is mounted but the lock file is missing. */
export function startGfs2Service({
  world,
  machine,
  midway,
}: Pick<ProgramCall, 'world' | 'machine' | 'midway'>): ProgramResult {
  const { running, tree } = machine;
  const lines = readFstabEntries(machine);
  const isCman2 = readRhelMajorVersion(tree) !== 6;
  const writeLockFile = () => tree.write(lockFile, '');
  if (lines.length === 0 || !running) {
    if (isCman2) writeLockFile();
    return succeed();
  }
  const errors = lines.flatMap((line) => {
    if (getMounts(machine).some(({ at }) => at === line.at)) return [];
    const mounted = mount(world, machine, line);
    if (!('image' in mounted)) return mounted;
    running.mounts = [...getMounts(machine), mounted];
    return [];
  });
  world.save();
  midway();
  if (errors.length === 0 || isCman2) writeLockFile();
  return {
    code: 0,
    stdout: formatInitStatusLine('Mounting GFS2 filesystems: ', errors.length === 0),
    stderr: errors.join(''),
  };
}

/** Runs `umount -a -t gfs2`, which also unmounts filesystems that are not in fstab. */
export function stopGfs2Service({ running, tree }: SimulatedMachine): ProgramResult {
  const wasMounted = (running?.mounts?.length ?? 0) > 0;
  if (running) delete running.mounts;
  tree.remove(lockFile);
  return succeed(wasMounted ? formatInitStatusLine('Unmounting GFS2 filesystems: ', true) : '');
}

/** Renders the GFS2 lines of /proc/mounts. */
export function renderGfs2MountLines(
  mounts: RunningDomain['mounts'] = [],
  major: number | undefined,
): readonly string[] {
  return mounts.flatMap(({ at, gfs2 }) => {
    if (!gfs2) return [];
    const { device, options, journal } = gfs2;
    const atimeOptions = options.split(',').filter((option) => /^no(dir)?atime$/.test(option));
    const first = journal === 0 ? 1 : 0;
    const host = major === 6 ? `hostdata=jid=${journal}` : `hostdata=jid=${journal}:id=65538:first=${first}`;
    return [`${device} ${at} gfs2 ${['rw', ...atimeOptions, host].join(',')} 0 0\n`];
  });
}
