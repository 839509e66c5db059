import { RefusedError } from '../../model/errors.ts';
import type { HostReader } from '../../model/host.ts';
import { advise, labSsh } from '../../model/hint.ts';

/** How much of the disk must be zeroed. No shared disk is smaller than this. */
const comparedBytes = 10 * 1024 ** 2;

/**
 * Checks that a disk is blank and therefore safe to format. It must start with zeros, because blkid(8) does not
 * recognise sbd or qdiskd headers. blkid must also find nothing, because some headers, such as mdadm's, are at the
 * end of the disk.
 * @param format - what would be written to the disk
 * @param optOutSetting - the lab.yaml setting that leaves the disk untouched
 * @throws RefusedError if the disk is not blank
 */
export async function assertDiskBlank(
  host: HostReader,
  device: string,
  [format, optOutSetting]: readonly ['quorum disk', 'tieBreaker: none'] | readonly ['GFS2', 'storage: none'],
): Promise<void> {
  const [cmp, blkid] = await Promise.all([
    host.read(['cmp', '-n', String(comparedBytes), device, '/dev/zero']),
    host.read(['blkid', '-c', '/dev/null', device]),
  ]);
  const type = /\bTYPE="?([^"\s]+)/.exec(blkid.stdout)?.[1];
  if (cmp.code === 0 && type === undefined) return;
  const hint = advise(
    'to inspect the disk, run: ',
    labSsh(host.name, 'od', '-A', 'd', '-c', '-N', '4096', device),
    `; to leave it untouched, set "${optOutSetting}" in lab.yaml`,
  );
  if (type !== undefined) throw new RefusedError(`${device} already contains data of type ${type}`, hint);
  // cmp(1) also exits with 1 if the disk is too small, but prints nothing to stdout in that case.
  if (cmp.code === 1 && cmp.stdout !== '')
    throw new RefusedError(`${device} is not blank and has no ${format} signature: ${cmp.stdout.trim()}`, hint);
  throw new RefusedError(
    `cannot determine the contents of ${device}: ${cmp.stderr.trim() || `cmp exited with code ${cmp.code}`}`,
    hint,
  );
}
