import type { Reader } from '../../model/host.ts';

/**
 * The device and the inode of a directory: `65024:131`. A bind mount has those of its source.
 * @returns undefined if the directory does not exist
 */
export async function identityOf(host: Reader, path: string): Promise<string | undefined> {
  const { code, stdout } = await host.read(['stat', '-L', '-c', '%d:%i', path]);
  return code === 0 ? stdout.trim() : undefined;
}
