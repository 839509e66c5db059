import { basename, dirname, join } from 'node:path/posix';
import type { HostReader } from '../../model/host.ts';
import type { SandboxPaths } from './host/paths.ts';
import { readImagesInUse } from './host/container-rootfs.ts';

/**
 * Reads the names of the cache entries that a lab was created from. They may since have been removed.
 * @param host - the machine that runs the sandbox
 * @param first - the lab's first sandbox host
 */
export async function readUsedCacheEntries(host: HostReader, first: SandboxPaths): Promise<readonly string[]> {
  const [labCopies = [], layers = []] = await Promise.all([host.list(first.systems), host.list(first.layers)]);
  // Labs created by older releases have no copies. Their symlinks point to a cache entry or to its `root`.
  const links = await host.read(['readlink', first.host, ...layers.map((name) => join(first.layers, name))]);
  const targets = links.stdout.split('\n').filter(Boolean);
  const linked = targets.map((path) => basename(basename(path) === 'root' ? dirname(path) : path));
  const all = [...new Set([...labCopies, ...linked])];
  // A lab keeps its original OCI image even after its guests have moved to a newer one.
  const inUse = await readImagesInUse(host, first);
  return inUse ? [...all.filter((name) => !name.startsWith('guests-')), ...inUse] : all;
}
