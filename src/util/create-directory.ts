import { existsSync, mkdirSync } from 'node:fs';
import { dirname } from 'node:path';

/**
 * Creates a directory and any missing parents. Avoids mkdirSync's `recursive` option, which hangs for paths under
 * `/proc` on Node 26.10, though not on 26.15.
 * @throws any error from mkdir(2)
 */
export function createDirectory(path: string, mode = 0o777): void {
  if (existsSync(path)) return;
  createDirectory(dirname(path), mode);
  try {
    mkdirSync(path, { mode });
  } catch (error) {
    if (!existsSync(path)) throw error; // Another process may have just created it.
  }
}
