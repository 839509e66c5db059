import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** Lists the production source files that match a pattern, ignoring comments and the simulator. */
export const findMatchingSources = (pattern: RegExp): readonly string[] =>
  ['src', 'recipes']
    .flatMap((root) => readdirSync(root, { recursive: true, encoding: 'utf8' }).map((path) => join(root, path)))
    .filter((path) => /\.(ts|sh|pl|py)$/.test(path))
    .filter((path) => !path.startsWith('src/places/simulator/'))
    .filter((path) => pattern.test(readFileSync(path, 'utf8').replace(/^\s*(#|\/\/|\/?\*).*/gm, '')))
    .sort();
