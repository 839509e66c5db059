import { randomUUID } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { fail, getopt, type ProgramHandler, succeed } from '../call.ts';
import { findBackingImage } from '../guests.ts';
import { readRhelMajorVersion } from './release.ts';

/** The journal size (GFS2_DEFAULT_JSIZE). Modern mkfs.gfs2 creates smaller journals on small disks. */
const journalBytes = 128 * 1024 ** 2;

/**
 * mkfs.gfs2(8) from RHEL 5 and 6 (gfs2/mkfs/main_mkfs.c). It does not detect mounts on other machines. The
 * superblock is written before the journals, so if it is killed midway, the disk looks like GFS2 but cannot be
 * mounted.
 */
export const redHatMkfsGfs2: ProgramHandler = ({ world, machine, args, midway }) => {
  const options = getopt(args, ['-O', '-q'], ['-p', '-t', '-j']);
  const [device = ''] = options.operands;
  const table = options.value('-t') ?? '';
  const journals = Number(options.value('-j') ?? 1);
  const die = (text: string) => fail(readRhelMajorVersion(machine.tree) === 6 ? 255 : 1, `mkfs.gfs2: ${text}`);
  if (options.value('-p') !== 'lock_dlm') return die(`lockproto error: ${options.value('-p') ?? ''} unknown`);
  const image = findBackingImage(machine, device);
  const size = image === undefined ? undefined : world.dom0.tree.stat(image)?.size;
  if (image === undefined || size === undefined) return die(`could not stat device ${device}`);
  if (machine.running?.mounts?.some((mount) => mount.image === image)) return die(`device ${device} is busy`);
  if (!options.has('-O'))
    return { ...die('unable to read from stdin'), stdout: 'Are you sure you want to proceed? [y/n] ' };
  const used = journals * journalBytes + 4 * 1024 ** 2;
  if (size < used) return die(`Device is too small (${size} bytes)`);
  const uuid = randomUUID();
  world.images.clear(image);
  mkdirSync(world.images.getContentsPath(image), { recursive: true });
  world.state.gfs2[image] = { table, journals, uuid, unfinished: true };
  world.save();
  midway();
  world.state.gfs2[image] = { table, journals, uuid, used };
  return succeed(
    `Device:                    ${device}\n` +
      `Journals:                  ${journals}\n` +
      `Lock Table:                "${table}"\n`,
  );
};
