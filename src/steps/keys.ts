import { type Change, command, described } from '../model/change.ts';
import { NotYet } from '../model/errors.ts';
import type { Node, Readers, Step } from '../model/step.ts';
import {
  alsoAdopted,
  directoryOf,
  foreign,
  missingDirectories,
  mark,
  markOn,
  newFile,
  type Owner,
  owned,
} from './marks.ts';
import { type Placed, step } from './step.ts';

/**
 * Makes a key of random bytes. Only the owner can read the key, even while lab is writing it.
 * lab never replaces an existing key.
 * @param wanted `instead` tells how the user can avoid the path in lab.yaml
 * @throws Foreign (from `missing`) if this lab did not make the existing key and `--adopt` does not name it.
 *   The guests get a copy of the key, so root in a guest could do whatever the key allows its other users.
 */
export function randomKey(
  placed: Placed,
  wanted: { path: string; bytes: number; mode: 0o400 | 0o600; owner: Owner; instead?: string },
): Step {
  const { path, bytes, mode, owner, instead } = wanted;
  const octal = `0${mode.toString(8)}`;
  return step(placed, async ({ host }) => {
    const [stat, whose] = await Promise.all([host.stat(path), markOn(host, path)]);
    const isUsable = stat?.kind === 'file' && (whose === owner.name || owner.adopt?.includes(path));
    if (stat && !isUsable) throw foreign(path, whose, alsoAdopted(owner.adopt, path), instead);
    const modeChanges = stat?.mode === mode ? [] : [command(['chmod', octal, path])];
    if (stat) return [...(await owned(host, path, owner)), ...modeChanges];
    return [
      ...(await missingDirectories(host, directoryOf(path), owner.name)),
      ...newFile(path, owner.name, (fresh) => [
        // install(1) sets the mode before dd writes the key.
        command(['install', '-D', '-m', '0600', '/dev/null', fresh]),
        command(['dd', 'if=/dev/urandom', `of=${fresh}`, `bs=${bytes}`, 'count=1', 'conv=notrunc,fsync']),
        command(['chmod', octal, fresh]),
      ]),
    ];
  });
}

/**
 * Copies keys from the host where the step `made` wrote them. They pass only through lab's memory.
 * @throws Foreign (from `missing`) if another key is in the way that lab did not make
 */
export function copiedKeys(
  placed: Placed,
  { paths, made, owner }: { paths: readonly string[]; made: Node; owner: Owner },
): Step {
  async function missing({ host, on }: Readers, path: string): Promise<readonly Change[]> {
    const [wanted, found] = await Promise.all([on(made.on).digest(path), host.digest(path)]);
    if (wanted === undefined) throw new NotYet(made.id);
    if (found === wanted) return [];
    const adopted = found === undefined ? [] : await owned(host, path, owner);
    return [
      ...(await missingDirectories(host, directoryOf(path), owner.name)),
      ...adopted,
      {
        is: 'act',
        says: `copy ${path} from ${made.on}`,
        async act(to) {
          const key = await on(made.on).readFile(path);
          if (key === undefined) throw new NotYet(made.id);
          await to.writeFile(path, key, 0o600);
        },
      },
      mark(path, owner.name),
    ];
  }
  const foreseen = paths.map((path) => described(`copy ${path} from ${made.on}`));
  return step({ ...placed, foreseen }, async (readers) =>
    (await Promise.all(paths.map((path) => missing(readers, path)))).flat(),
  );
}

/**
 * Makes an ssh key pair without a passphrase. Renames the private key last, so if it exists, the public key does too.
 */
export function sshKeyPair(
  placed: Placed,
  { path, comment, type }: { path: string; comment: string; type: 'ed25519' | 'rsa' },
): Step {
  const fresh = `${path}.new`;
  const newFiles = [fresh, `${fresh}.pub`];
  return step(placed, async ({ host }) => {
    const [key, ...leftovers] = await Promise.all([path, ...newFiles].map((half) => host.stat(half)));
    if (key) return key.mode === 0o600 ? [] : [command(['chmod', '0600', path])];
    return [
      // Remove unfinished files of a killed run, because ssh-keygen would ask whether to overwrite them.
      ...(leftovers.some(Boolean) ? [command(['rm', '-f', ...newFiles])] : []),
      command(['ssh-keygen', '-q', '-t', type, '-N', '', '-C', comment, '-f', fresh]),
      command(['mv', `${fresh}.pub`, `${path}.pub`]),
      command(['mv', fresh, path]),
    ];
  });
}
