import { hash } from 'node:crypto';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { quoteShellWord } from '../model/quote.ts';

/** Lists the source files that dist/ was built from. It exists in a checkout, but not in the npm package. */
export const buildManifestPath = 'dist/sources.json';

/** A source file's state at build time. The path is relative to the checkout. */
interface SourceFingerprint {
  readonly path: string;
  readonly mtimeMs: number;
  readonly sha256: string;
}

/** Reads a source file's current modification time and checksum. */
export function readSourceFingerprint(checkout: string, path: string): SourceFingerprint {
  const file = join(checkout, path);
  return { path, mtimeMs: statSync(file).mtimeMs, sha256: hash('sha256', readFileSync(file)) };
}

/**
 * Returns the path of a source file that has changed since the build, for example after `git pull`. Returns
 * undefined if nothing has changed or this is not a checkout.
 */
function findChangedSource(checkout: string): string | undefined {
  if (!existsSync(join(checkout, buildManifestPath)) || !existsSync(join(checkout, 'src'))) return undefined;
  const sources = JSON.parse(readFileSync(join(checkout, buildManifestPath), 'utf8')) as readonly SourceFingerprint[];
  const hasChanged = ({ path, mtimeMs, sha256 }: SourceFingerprint) => {
    const stats = statSync(`${checkout}/${path}`, { throwIfNoEntry: false });
    // The mtime is only a fast path: copying a checkout changes timestamps, so the checksum has the final say.
    return !stats || (stats.mtimeMs !== mtimeMs && readSourceFingerprint(checkout, path).sha256 !== sha256);
  };
  return sources.find(hasChanged)?.path;
}

/** Prints a warning if dist/ is older than the sources in the directory `root`. */
export function warnIfBuildIsOld(root: URL): void {
  const checkout = resolve(fileURLToPath(root));
  const changed = findChangedSource(checkout);
  if (changed === undefined) return;
  const command = `cd ${quoteShellWord(checkout)} && npm ci && npm run build`;
  // These lines fit in 80 columns. Wrapping them would load a library before every command.
  process.stderr.write(`lab: this build is out of date\n  ${changed} has changed\n`);
  process.stderr.write(`  to rebuild, run this as the checkout's owner:\n    ${command}\n`);
}
