import type { Guest } from '../config/lab.ts';
import { type Change, command, textOf } from '../model/change.ts';
import { Refused } from '../model/errors.ts';
import type { Readers, Step } from '../model/step.ts';
import { newFile, type Owner, owned } from './marks.ts';
import { type Placed, step } from './step.ts';

/** A disk that lab makes if it is missing. */
interface NewDisk {
  readonly path: string;
  readonly owner: Owner;
  /** The guests that may use the disk. */
  readonly users: readonly Pick<Guest, 'name' | 'host' | 'domainFile'>[];
}

/**
 * The changes that make a missing disk. lab writes a domain file only after the disks exist.
 * So if a domain file already names this disk, the disk was lost, and lab asks before it makes an empty one.
 * @param fill fills an empty file that only root can read
 */
async function newDisk({ on }: Readers, { path, owner, users }: NewDisk, fill: (fresh: string) => Change) {
  const files = await Promise.all(users.map(({ host, domainFile }) => on(host).readFile(domainFile)));
  const name = path.slice(path.lastIndexOf('/'));
  const user = users.find((_, n) => textOf(files[n])?.includes(name));
  const destroys = user && `what ${user.name} had on ${path}: this file is missing, and lab would make a new one`;
  // install(1) replaces an existing file. So if a cp from a killed run still writes, it does not write to the new one.
  const empty = (fresh: string) => command(['install', '-m', '0600', '/dev/null', fresh], { destroys });
  return newFile(path, owner.name, (fresh) => [empty(fresh), fill(fresh)]);
}

/**
 * Makes a sparse file of this size. The cookbook uses dd(1), which writes zeros for minutes and fills the whole space.
 * @param usable whether lab may use the existing file as it is, although it has no mark
 * @throws Foreign (from `missing`) if lab did not make the file
 * @throws Refused (from `missing`) if the file has another size, because it may contain data
 */
export function sparseImage(
  placed: Placed,
  disk: NewDisk & { readonly bytes: number },
  usable?: (readers: Readers) => Promise<boolean>,
): Step {
  const { path, bytes, owner } = disk;
  const extend = (fresh: string) => command(['dd', 'if=/dev/null', `of=${fresh}`, 'bs=1', 'count=0', `seek=${bytes}`]);
  return step(placed, async (readers) => {
    const [image, isUsable] = await Promise.all([readers.host.stat(path), usable?.(readers)]);
    if (isUsable) return [];
    if (!image) return newDisk(readers, disk, extend);
    const adopted = await owned(readers.host, path, owner);
    const { kind, size } = image;
    if (kind === 'file' && size === bytes) return adopted;
    const what = kind === 'file' ? `has ${size} bytes, not the ${bytes}` : `is a ${kind}, not the file`;
    throw new Refused(`${path} ${what} that lab.yaml says`, `change its size in lab.yaml, or move ${path} away`);
  });
}

/**
 * Clones a guest's disk from its image. Only root can read the disk, because it will contain keys.
 * @param options for cp(1) on this host
 */
export function clonedDisk(placed: Placed, owner: Owner, guest: Guest, options: readonly string[]): Step {
  const { disk: path, image } = guest;
  const copy = (fresh: string) => command(['cp', ...options, image.path, fresh], { timeoutMs: 1_800_000 });
  return step(placed, async (readers) => {
    const clone = await readers.host.stat(path);
    if (!clone) return newDisk(readers, { path, owner, users: [guest] }, copy);
    const adopted = await owned(readers.host, path, owner);
    if (clone.kind === 'file') return adopted;
    throw new Refused(`${path} is a ${clone.kind}, not a file`, 'move it away');
  });
}
