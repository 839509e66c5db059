import { type Change, command, decodeText, file, placeholderChange } from '../model/change.ts';
import { NotReadyError, UnusableFileError } from '../model/errors.ts';
import type { HostReader } from '../model/host.ts';
import { setMarkerCommand } from '../model/marker.ts';
import type { Step, HostReaders, Task } from '../model/step.ts';
import { findSizeDefect, formatRecreateHint } from './incomplete-files.ts';
import { getParentDirectory, planMissingDirectories, type OwningLab, planFileAdoption } from './ownership.ts';
import { task } from './task.ts';
import { advise } from '../model/hint.ts';

/**
 * Copies keys from the host on which `sourceStep` created them. In transit, they are held only in lab's memory.
 * @throws UnmanagedObjectError during planning if a different, unmanaged key already exists
 */
export function ensureKeysCopied(
  title: string,
  { paths, sourceStep, owner }: { paths: readonly string[]; sourceStep: Step; owner: OwningLab },
): Task {
  async function planKeyCopy({ host, on }: HostReaders, path: string): Promise<readonly Change[]> {
    const [desired, current] = await Promise.all([on(sourceStep.on).digest(path), host.digest(path)]);
    if (desired === undefined) throw new NotReadyError(sourceStep.id);
    if (current === desired) return [];
    const adopted = current === undefined ? [] : await planFileAdoption(host, path, owner);
    const creates = current === undefined ? path : undefined;
    return [
      ...(await planMissingDirectories(host, getParentDirectory(path), owner.name)),
      ...adopted,
      {
        is: 'act',
        message: `copy ${path} from ${sourceStep.on}`,
        creates,
        async act(to) {
          const key = await on(sourceStep.on).readFile(path);
          if (key === undefined) throw new NotReadyError(sourceStep.id);
          await to.writeFile(path, key, 0o600);
        },
      },
      { ...setMarkerCommand(path, owner.name), creates },
    ];
  }
  const expectedChanges = paths.map((path) =>
    placeholderChange(`copy ${path} from ${sourceStep.on}`, { creates: path }),
  );
  return task({ title, expectedChanges }, async (readers) =>
    (await Promise.all(paths.map((path) => planKeyCopy(readers, path)))).flat(),
  );
}

/** The size of the smallest private key that ssh-keygen writes: ed25519 without a comment. */
const minPrivateKeyBytes = 387;

/**
 * Generates an SSH key pair without a passphrase. A missing or truncated public key is derived from the private key.
 * @throws UnusableFileError during planning if the private key is lost or truncated, because guests may rely on it
 */
export function ensureSshKeyPair(
  title: string,
  { path, comment, type }: { path: string; comment: string; type: 'ed25519' | 'rsa' },
): Task {
  const publicPath = `${path}.pub`;
  const tempPath = `${path}.new`;
  const newFiles = [tempPath, `${tempPath}.pub`];
  return task({ title }, async ({ host }) => {
    const [publicKey, [key, ...leftovers]] = await Promise.all([
      host.readFile(publicPath),
      Promise.all([path, ...newFiles].map((keyPath) => host.stat(keyPath))),
    ]);
    const existing = [...(key ? [path] : []), ...(publicKey ? [publicPath] : [])];
    const createError = (defect: string) =>
      new UnusableFileError(
        `SSH private key ${path} is unusable: ${defect}`,
        advise(
          'restore the key from a backup; alternatively, to generate a new one, ',
          formatRecreateHint(host, existing, true),
        ),
      );
    if (key) {
      const defect = findSizeDefect(key.size, minPrivateKeyBytes);
      if (defect) throw createError(defect);
      const chmod = key.mode === 0o600 ? [] : [command(['chmod', '0600', path])];
      if (decodeText(publicKey)?.endsWith('\n')) return chmod;
      const derived = await readDerivedPublicKey(host, path);
      if (derived === undefined) throw createError('ssh-keygen -y cannot read it');
      return [...chmod, file(publicPath, 0o644, `${derived} ${comment}\n`, publicKey)];
    }
    // The private key is renamed into place last, so an interrupted run leaves it under its temporary name.
    if (publicKey && !leftovers.some(Boolean)) throw createError('it is missing, although its public key exists');
    return [
      // Remove leftovers from an interrupted run, or ssh-keygen would prompt before overwriting them.
      ...(leftovers.some(Boolean) ? [command(['rm', '-f', ...existing, ...newFiles])] : []),
      command(['ssh-keygen', '-q', '-t', type, '-N', '', '-C', comment, '-f', tempPath]),
      command(['mv', `${tempPath}.pub`, publicPath]),
      command(['mv', tempPath, path]),
    ];
  });
}

/** Reads a private key's public half, without the comment that only newer versions of ssh-keygen print. */
async function readDerivedPublicKey(host: HostReader, path: string): Promise<string | undefined> {
  const { code, stdout } = await host.read(['ssh-keygen', '-y', '-P', '', '-f', path]);
  return code === 0 ? /^\S+ \S+/.exec(stdout)?.[0] : undefined;
}
