import { filesIn, rootOffset } from '../facts/image-root.ts';
import { flatMapAsync } from '../model/at-once.ts';
import { command } from '../model/change.ts';
import { CommandFailed, Refused } from '../model/errors.ts';
import type { FileReader, Reader } from '../model/host.ts';
import { sh } from '../model/sh.ts';
import type { Readers, Step } from '../model/step.ts';
import { foreseenIn, type GuestFile, type GuestPlace, missingIn, unwantedIn } from './guest-files.ts';
import { directoriesTo, directoryOf } from './marks.ts';
import { type Placed, step } from './step.ts';
import copyIntoImage from './copy-into-image.sh';

interface FilesForGuest {
  readonly guest: string;
  readonly files: readonly GuestFile[];
  /** Whether lab may write to the disk (HypervisorDriver.isOff). */
  readonly isOff: (readers: Readers) => Promise<boolean>;
}

interface GuestDisk extends FilesForGuest {
  readonly image: string;
  /** The path of the default image, from which `image` was cloned. */
  readonly original: string;
  /** A private directory on the host. lab collects the files there, and then copies them into the image. */
  readonly staging: string;
}

interface GuestDirectory extends FilesForGuest {
  readonly directory: string;
}

/** Writes files into the directory on the host from which a guest gets them when it boots (HypervisorDriver.filesFrom). */
export const filesInDirectory = (placed: Placed, { guest, directory, files, isOff }: GuestDirectory): Step =>
  step(placed, async (readers) => {
    if (!(await isOff(readers))) return [];
    const { host } = readers;
    const inDirectory: FileReader = {
      readFile: (path) => host.readFile(directory + path),
      stat: (path) => host.stat(directory + path),
      digest: (path) => host.digest(directory + path),
      list: (path) => host.list(directory + path),
    };
    const place = { guest, root: directory, host, files: inDirectory };
    return flatMapAsync(files, (file) => missingIn(place, file));
  });

/** @throws Refused if a directory of these files is a link, because it may lead to a place that exists only while the guest runs */
async function refuseLinks(host: Reader, { guest, files }: GuestPlace, image: string, wanted: readonly GuestFile[]) {
  const paths = [...new Set(wanted.flatMap(({ path }) => directoriesTo(directoryOf(path))))];
  const stats = await Promise.all(paths.map((path) => files.stat(path)));
  const link = paths.find((_, n) => stats[n] && stats[n].kind !== 'directory');
  if (link === undefined) return;
  const target = `'${image}?offset=${await rootOffset(host, image)}'`;
  // Without e2fsck, the journal of a guest whose power was cut would bring the link back.
  const remove = `e2fsck -fp ${target}; debugfs -w -R 'rm ${link}' ${target}`;
  throw new Refused(`on the disk of ${guest}, ${link} is not a directory`, `if it may go, run on the host: ${remove}`);
}

/**
 * Writes files to the disk of a guest that is off. `missingInGuest` checks the files of running guests.
 * @throws Refused (from the check) if a guest has replaced a directory by a link
 */
export function filesOnGuestDisk(placed: Placed, { guest, image, original, staging, files, isOff }: GuestDisk): Step {
  return step(placed, async (readers) => {
    const { host } = readers;
    const [off, unfinished] = await Promise.all([isOff(readers), host.stat(staging)]);
    if (!off) return [];
    const place = { guest, root: staging, host, original: filesIn(host, original), files: filesIn(host, image) };
    const [changes, requests] = await Promise.all([
      flatMapAsync(files, (file) => missingIn(place, file)),
      flatMapAsync(files, (file) => unwantedIn(place, file)),
    ]);
    if (changes.length + requests.length === 0 && !unfinished) return [];
    const [etc] = await Promise.all([place.files.list('/etc'), refuseLinks(host, place, image, files)]);
    // Without /etc, an earlier step has still to put the system on the disk.
    const foreseen = etc === undefined ? files.flatMap(foreseenIn) : [];
    const sayRequests = requests.map((request) => `; ${request}`).join('');
    return [
      ...(unfinished ? [command(['rm', '-rf', staging])] : []),
      command(['install', '-d', '-m', '0700', staging]),
      ...changes,
      {
        is: 'act',
        says: `copy these files into ${image} with debugfs${sayRequests}`,
        async act(host) {
          const target = `${image}?offset=${await rootOffset(host, image)}`;
          const argv = sh(copyIntoImage, target, staging);
          const input = requests.map((request) => `${request}\n`).join('');
          const { code, stderr } = await host.run(argv, { input, timeoutMs: 600_000 });
          const what = [`write the files of ${guest} into ${image}`];
          const hint = code === 4 ? `repair its file system; run on the host: e2fsck -f '${target}'` : undefined;
          if (code !== 0) throw new CommandFailed({ host: host.name, argv: what, code, stderr, hint });
        },
      },
      ...foreseen,
    ];
  });
}
