import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** Lists the libraries bundled in a directory. A library that is bundled twice is listed twice. */
export function listBundledLibraries(dist: string): readonly string[] {
  const text = readdirSync(dist).map((file) => readFileSync(join(dist, file), 'utf8'));
  // Before each file that it bundles, the build writes a line such as `// node_modules/zod/index.js`.
  const directories = text.join('\n').match(/(?<=^\/\/ )\S*node_modules\/(?:@[^/]+\/)?[^/]+/gm);
  return [...new Set(directories)].map((directory) => directory.replace(/^.*node_modules\//, ''));
}
