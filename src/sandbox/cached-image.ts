import { basename, join } from 'node:path/posix';
import { quote } from '../hosts/quote.ts';
import { overShared } from '../hosts/ssh.ts';
import type { Machine } from '../lab/lab.ts';
import { type Change, command, sayChange } from '../model/change.ts';
import { NotYet } from '../model/errors.ts';
import { sh } from '../model/sh.ts';
import type { Readers, Step } from '../model/step.ts';
import { type Placed, step } from '../steps/step.ts';
import { inUserNamespace, toBoxes, withOwnMounts } from './namespaces.ts';
import sendImage from './send-image.sh';

export interface Build {
  /** The directory in the cache for the complete image. Its name contains a digest of how the image is built. */
  readonly directory: string;
  /** Returns the changes that build the image in `fresh`. `work` is a path for temporary files. */
  readonly build: (fresh: string, work: string) => readonly Change[];
}

/** An image that the boxes of a lab need. */
interface Wanted {
  /** The end of the name of the image until it is complete (BoxPaths). */
  readonly unfinished: string;
  /** The machine of the boxes. */
  readonly machine: Machine;
  /**
   * Paths on the machine of the boxes: the image in its cache, and what the sandbox made of an earlier image. If one of them exists, lab builds none.
   */
  readonly results: readonly string[];
}

const hasImage = async (readers: Readers, { machine, results }: Wanted) =>
  (await Promise.all(results.map((path) => readers.on(machine.name).stat(path)))).some((stat) => stat !== undefined);

/** Moves the new image $1 to its final path $2. Another lab may have just made the same image. Then lab keeps that one, and removes $1. */
const keepFirst = (fresh: string, directory: string) =>
  ['sh', '-c', 'mv -T "$1" "$2" || { [ -d "$2" ] && rm -rf "$1"; }', 'sh', fresh, directory] as const;

/** Builds an image once for all sandboxes of a user. @param builder the machine that builds it */
export function cachedImage(placed: Placed, { directory, build }: Build, wanted: Wanted, builder: Machine): Step {
  const fresh = directory + wanted.unfinished;
  return step(placed, async (readers): Promise<readonly Change[]> => {
    if ((await readers.host.stat(directory)) || (await hasImage(readers, wanted))) return [];
    return [
      command(['rm', '-rf', '--one-file-system', fresh]),
      command(['install', '-d', '-m', '0700', fresh]),
      ...build(fresh, join(fresh, 'work')),
      ...toBoxes(builder, fresh).map((argv) => command(argv, { why: `give ${fresh} to root's boxes` })),
      command(keepFirst(fresh, directory)),
      // Run the commands in a namespace, but show them without the words for this.
    ].map((change) =>
      change.is === 'command'
        ? { ...change, argv: withOwnMounts(builder, change.argv), why: sayChange(change) }
        : change,
    );
  });
}

/** An archive has no device nodes, because each box makes its own. */
const noDevices = ['--exclude=./dev/*', '--exclude=./var/lib/*/root/dev/*'];
const tar = ['tar', '-cS', '--use-compress-program=gzip -1', ...noDevices, '.'] as const;
/** tar(1) runs in a user namespace, so that the files have the owners that they have in a box. */
const pack = quote(inUserNamespace(tar));

/** Unpacks the archive in stdin into the directory $1. Other users must not enter it, because the system has setuid programs. */
const unpack = 'rm -rf --one-file-system "$1" && mkdir -p "$1/root" && chmod 700 "$1" && tar -C "$1/root" -xzSf -';

/** Copies an image from the cache of the machine that runs lab to the machine of the boxes. @param build the step that makes the image */
export function copiedImage(placed: Placed, build: Step, directory: string, wanted: Wanted): Step {
  const { machine, unfinished, results } = wanted;
  const { login } = machine;
  const [target = ''] = results;
  const fresh = target + unfinished;
  return step({ ...placed, after: [build] }, async (readers) => {
    if (!login || (await hasImage(readers, wanted))) return [];
    if (!(await readers.host.stat(directory))) throw new NotYet(build.id);
    const receive = overShared(login, withOwnMounts(machine, ['sh', '-c', unpack, 'sh', fresh]));
    return [
      command(sh(sendImage, directory, pack, ...receive), {
        why: `copy ${directory} to ${machine.name}`,
        timeoutMs: 3_600_000,
      }),
      ...toBoxes(machine, fresh).map((argv) =>
        command(overShared(login, argv), { why: `give ${fresh} to root's boxes` }),
      ),
      command(overShared(login, keepFirst(fresh, target)), { why: `mv ${fresh} ${basename(target)}` }),
    ];
  });
}
