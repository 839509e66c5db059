import { hash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { execa } from 'execa';
import { hostTools } from '../../../recipes/0-before-you-begin.ts';
import { guestSystem } from '../../../src/drivers/index.ts';
import type { Lab } from '../../../src/config/lab.ts';
import { boxImage } from '../../../src/sandbox/box/images.ts';
import { thisMachine } from '../../../src/sandbox/machines.ts';
import { type DebianImage, installDebian } from '../../../src/steps/debian-image.ts';
import { debianName } from '../../../src/steps/package-names.ts';
import { imageKey } from '../../../src/steps/system-image.ts';

/*
 * Builds systems for arm64 on this machine, and keeps them in its cache. apt runs at full speed here, and qemu-user
 * emulates only dpkg and the scripts of the packages.
 */

const beside = (name: string) => resolve('test/long/arm64', name);

const withQemuUser = (argv: readonly string[]) =>
  execa('unshare', ['--mount', 'sh', beside('with-qemu-user.sh'), ...argv]);

/** A directory in the cache. @param fill puts the files into an empty directory, if the cache lacks them */
async function cached(name: string, fill: (directory: string) => Promise<unknown>): Promise<string> {
  const directory = join(thisMachine().cache, `test-arm64-${name}`);
  if (existsSync(directory)) return directory;
  const fresh = `${directory}.new`;
  rmSync(fresh, { recursive: true, force: true });
  mkdirSync(fresh, { recursive: true });
  await fill(fresh);
  renameSync(fresh, directory);
  return directory;
}

/** The directory that build-laptop.sh has filled. */
export function laptopFiles(): Promise<string> {
  const script = beside('build-laptop.sh');
  const key = hash('sha256', readFileSync(script)).slice(0, 16);
  return cached(`laptop-${key}`, (directory) => withQemuUser(['sh', script, directory]));
}

/** A system that lab would install with mmdebstrap(1). */
export interface BuiltSystem {
  /** The path of a tar archive with its files. */
  readonly archive: string;
  /** The name under which prebuilt-mmdebstrap.sh looks for it. */
  readonly serial: string;
}

/** Runs lab's own commands for an image, but tells mmdebstrap(1) to make an archive for arm64. */
async function builtSystem(image: DebianImage): Promise<BuiltSystem> {
  const forArm = ['mmdebstrap', '--arch=arm64', '--skip=check/qemu'];
  const built = await cached(imageKey(image), async (directory) => {
    for (const change of installDebian(image, { work: join(directory, 'work'), root: join(directory, 'root.tar') })) {
      if (change.is === 'command') await withQemuUser(change.argv.flatMap((one) => (one === forArm[0] ? forArm : one)));
      if (change.is !== 'file') continue;
      mkdirSync(dirname(change.path), { recursive: true });
      writeFileSync(change.path, change.after, { mode: change.mode });
    }
  });
  const serial = hash('sha256', `--include=${image.packages.join(',')}`).slice(0, 16);
  return { archive: join(built, 'root.tar'), serial };
}

/** The systems of the box and of the guests of a lab. */
export async function systemsOf(lab: Lab): Promise<readonly BuiltSystem[]> {
  const { system } = guestSystem(lab, lab.image);
  if (!system || !('suite' in system)) throw new Error('the guests must have Debian');
  return [await builtSystem(boxImage(hostTools(lab).map(debianName), lab.archive)), await builtSystem(system)];
}
