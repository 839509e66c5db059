import { fail, getopt, type ProgramHandler, succeed } from './call.ts';
import { getMinGfs2Bytes } from './gfs2.ts';
import { findBackingImage } from './guests.ts';
import type { Gfs2Filesystem } from './state.ts';
import type { SimulatedWorld } from './world.ts';

/** gfs2_edit(8) -p jindex. The output includes one line per journal. */
export const gfs2Edit: ProgramHandler = ({ world, machine, args }) => {
  const [index = '', device = ''] = getopt(args, ['-p']).operands;
  if (index !== 'jindex') return fail(1, 'gfs2_edit: only -p jindex is simulated');
  const image = findBackingImage(machine, device);
  const gfs2 = image === undefined ? undefined : world.state.gfs2[image];
  if (!gfs2) return fail(1, `Unknown block type: ${device} is not a GFS or GFS2 file system`);
  const rows = Array.from(
    { length: gfs2.journals },
    (_, n) =>
      `   ${n + 3}/${n + 3} [fc7745eb] ${n + 4}/${24 + n} (0x${(n + 4).toString(16)}/0x18): File    journal${n}\n`,
  );
  return succeed(`Block #22    (0x16) of 10240 (0x2800) (disk inode)\n${rows.join('')}`);
};

/** The smallest journal that gfs2_jadd 3.5.0 accepts, although mkfs.gfs2 creates 8 MiB journals (measured). */
const minAddedJournalMiB = 32;

const getUsedBytes = (gfs2: Gfs2Filesystem | undefined) => gfs2?.used ?? getMinGfs2Bytes(gfs2?.journals ?? 0);

/** Returns a disk's size and the space used by its GFS2 filesystem, in bytes. */
export function getGfs2Usage(world: SimulatedWorld, image: string): { readonly size: number; readonly used: number } {
  return { size: world.dom0.tree.stat(image)?.size ?? 0, used: getUsedBytes(world.state.gfs2[image]) };
}

/** gfs2_jadd(8). Requires a mounted filesystem with enough free space. */
export const gfs2Jadd: ProgramHandler = ({ world, machine, args, midway }) => {
  const options = getopt(args, [], ['-j', '-J']);
  const [mountPoint = ''] = options.operands;
  const mount = machine.running?.mounts?.find((candidate) => candidate.at === mountPoint);
  const image = mount?.image;
  const gfs2 = image === undefined ? undefined : world.state.gfs2[image];
  if (image === undefined || !gfs2)
    return fail(255, `Error finding filesystem: ${mountPoint}: not a mounted gfs2 file system`);
  const size = Number(options.value('-J') ?? 128);
  const added = Number(options.value('-j') ?? 1);
  if (size < minAddedJournalMiB) return fail(1, 'bad journal size');
  const { size: diskBytes, used } = getGfs2Usage(world, image);
  if (diskBytes - used < added * size * 1024 ** 2) return fail(1, 'add_j: No space left on device');
  const journals = gfs2.journals + added;
  midway();
  world.state.gfs2[image] = { ...gfs2, journals, used: used + added * size * 1024 ** 2 };
  return succeed(`Filesystem: ${mountPoint}\nOld journals: ${gfs2.journals}\nNew journals: ${journals}\n`);
};

/** blockdev(8) --flushbufs. A no-op, because the simulator has no buffers. */
export const blockdev: ProgramHandler = ({ machine, args }) => {
  const [device = ''] = getopt(args, ['--flushbufs']).operands;
  return findBackingImage(machine, device) === undefined
    ? fail(1, `blockdev: cannot open ${device}: No such file or directory`)
    : succeed();
};
