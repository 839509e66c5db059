import { $, type Change, command, described } from '../model/change.ts';
import { NotYet } from '../model/errors.ts';
import { mark } from '../model/mark.ts';
import type { Node, Readers, Step } from '../model/step.ts';
import { madeFile } from './made-file.ts';
import { directoryOf, missingDirectories, type Owner, owned } from './marks.ts';
import { type Placed, step } from './step.ts';

/** Makes a key for corosync. corosync-keygen(8) takes 256 bytes too. */
export const corosyncKey = (placed: Placed, path: string, owner: Owner): Step =>
  madeFile(
    placed,
    { path, owner, keyMode: 0o400 },
    (at) => $`dd if=/dev/urandom of=${at} bs=256 count=1 conv=notrunc,fsync`,
  );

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
    const makes = found === undefined ? path : undefined;
    return [
      ...(await missingDirectories(host, directoryOf(path), owner.name)),
      ...adopted,
      {
        is: 'act',
        says: `copy ${path} from ${made.on}`,
        makes,
        async act(to) {
          const key = await on(made.on).readFile(path);
          if (key === undefined) throw new NotYet(made.id);
          await to.writeFile(path, key, 0o600);
        },
      },
      { ...mark(path, owner.name), makes },
    ];
  }
  const foreseen = paths.map((path) => described(`copy ${path} from ${made.on}`, { makes: path }));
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
