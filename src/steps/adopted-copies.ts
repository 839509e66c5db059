import type { FileReader } from '../model/host.ts';

/*
 * Before lab adopts a guest, it asks about each file that it will replace, and keeps a copy. So a copy with the same
 * content shows later steps that the user has agreed to lose the file.
 */

/** The copies are in the guest, so that they outlive `lab destroy`. No program looks for its settings there. */
export const adoptedCopies = '/root/before-lab';

/** The path of the copy of a file in a guest. @param digest the sha256 of the file, in hexadecimal */
export const adoptedCopy = (path: string, digest: string): string => `${adoptedCopies}${path}.${digest.slice(0, 8)}`;

/** Whether a guest has a copy of this file, as the file is now. */
export async function hasAdoptedCopy(files: FileReader, path: string): Promise<boolean> {
  if (!(await files.stat(adoptedCopies))) return false;
  const digest = await files.digest(path);
  return digest !== undefined && (await files.digest(adoptedCopy(path, digest))) === digest;
}
