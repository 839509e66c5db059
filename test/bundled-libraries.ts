import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The names of the libraries in the files of a directory. A name comes twice if there are two copies of it. */
export function listBundledLibraries(dist: string): readonly string[] {
  const text = readdirSync(dist).map((file) => readFileSync(join(dist, file), 'utf8'));
  // Before each file that it bundles, the build writes a line such as `//#region node_modules/zod/index.js`.
  const directories = text.join('\n').match(/(?<=^\/\/#region ).*node_modules\/(?:@[^/]+\/)?[^/]+/gm);
  return [...new Set(directories)].map((directory) => directory.replace(/^.*node_modules\//, ''));
}
