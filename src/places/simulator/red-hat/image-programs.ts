import { UsageError, fail, getopt, type ProgramHandler, succeed } from '../call.ts';
import { readDiskBytes } from './image-bytes.ts';
import { listPartitions } from './layout.ts';

/** sfdisk(8) -d from util-linux 2.13. Always prints four partitions, and warns that a file has no geometry. */
export const sfdisk: ProgramHandler = ({ world, machine: { tree, name }, args }) => {
  const [path, ...extra] = getopt(args, ['-d']).operands;
  if (path === undefined || extra.length > 0 || !args.includes('-d') || name !== 'dom0')
    throw new UsageError('only `sfdisk -d FILE` is simulated, on dom0');
  const stat = tree.stat(path);
  if (!stat) return fail(1, `${path}: No such file or directory\n\nsfdisk: cannot open ${path} for reading`);
  const layout = world.images.getLayout(path);
  const warning = `Disk ${path}: cannot get geometry\n`;
  if (layout === undefined || layout === 'whole')
    return succeed(
      '',
      `${warning}sfdisk: ERROR: sector 0 does not have an msdos signature\n` +
        ` ${path}: unrecognized partition table type\n` +
        'No partitions found\n',
    );
  const partitions = listPartitions(layout, stat.size);
  const rows = [0, 1, 2, 3].map((n) => {
    const { start, size, id, bootable } = partitions[n] ?? { start: 0, size: 0, id: ' 0', bootable: false };
    const numbers = `start=${String(start).padStart(9)}, size=${String(size).padStart(9)}`;
    return `${`${path}${n + 1}`.padStart(9)} : ${numbers}, Id=${id}${bootable ? ', bootable' : ''}\n`;
  });
  return succeed(`# partition table of ${path}\nunit: sectors\n\n${rows.join('')}`, warning);
};

/** od(1) -A n -t x1 -j SKIP -N COUNT FILE. On a guest, FILE is a disk. Without -v, `*` replaces repeated lines. */
export const od: ProgramHandler = ({ world, machine, args }) => {
  const options = getopt(args, ['-v'], ['-A', '-t', '-j', '-N']);
  const [path = ''] = options.operands;
  if (options.value('-A') !== 'n' || options.value('-t') !== 'x1')
    throw new UsageError('only `od -A n -t x1 -j SKIP -N COUNT FILE` is simulated');
  const skip = Number(options.value('-j') ?? 0);
  const bytes = readDiskBytes(world, machine, path, skip, Number(options.value('-N') ?? 512));
  if (!bytes) return fail(1, `od: ${path}: No such file or directory`);
  if (bytes.length === 0 && skip > 0) return fail(1, 'od: cannot skip past end of combined input');
  const lines = bytes.toString('hex').match(/.{1,32}/g) ?? [];
  const squeezed = lines.map((line, n) => (!options.has('-v') && n > 0 && line === lines[n - 1] ? '*' : line));
  const shown = squeezed.filter((line, n) => line !== '*' || squeezed[n - 1] !== '*');
  return succeed(shown.map((line) => `${line === '*' ? line : line.replaceAll(/../g, ' $&')}\n`).join(''));
};
