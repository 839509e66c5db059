import type { Argv, Host } from '../model/host.ts';
import { runToExit } from '../util/run-or-throw.ts';

/**
 * Reads the disk usage of each path, in bytes. Paths that do not exist are omitted.
 * @param excludes - du(1) exclude patterns
 * @param elevate - wraps du so that it can enter more directories. If that fails, whatever is accessible counts
 */
export async function readDiskUsage(
  host: Host,
  paths: readonly string[],
  { excludes = [], elevate }: { readonly excludes?: readonly string[]; readonly elevate?: (argv: Argv) => Argv } = {},
): Promise<ReadonlyMap<string, number>> {
  if (paths.length === 0) return new Map();
  const du: Argv = ['du', '-sx0B1', ...excludes.map((pattern) => `--exclude=${pattern}`), '--', ...paths];
  // Ignore the exit code, because a running guest's files come and go.
  const elevatedOutput = elevate ? (await host.run(elevate(du))).stdout : '';
  const lines = (elevatedOutput || (await runToExit(host, du)).stdout).split('\0').filter(Boolean);
  return new Map(lines.map((line) => [line.slice(line.indexOf('\t') + 1), Number.parseInt(line)]));
}
