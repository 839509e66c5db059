import type { Reader } from '../model/host.ts';
import type { BoxPaths } from './box/paths.ts';
import { imagesNoted } from './box/systems.ts';

/**
 * The names of the entries in the cache that a lab was made from. The cache may no longer have them.
 * @param host the machine of the box
 * @param first the first box of the lab
 */
export async function cacheEntriesOf(host: Reader, first: BoxPaths): Promise<readonly string[]> {
  const all = (await host.list(first.systems)) ?? [];
  // A lab keeps the OCI image that it began with, also when its guests have a later one.
  const inUse = await imagesNoted(host, first);
  return inUse ? [...all.filter((name) => !name.startsWith('guests-')), ...inUse] : all;
}
