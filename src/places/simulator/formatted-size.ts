import { closeSync, fstatSync, openSync, readSync, writeSync } from 'node:fs';

/* Like a real disk, a formatted image records its size in its first bytes, so truncation can be detected. */

/** Writes a newly formatted image's first blocks. Allocates only 256 KiB, because tests copy many images. */
export function writeFormattedSize(realPath: string): void {
  const file = openSync(realPath, 'r+');
  writeSync(file, Buffer.alloc(256 * 1024, `formatted ${fstatSync(file).size} `));
  closeSync(file);
}

/** Reads the size that an image had when it was formatted. Images from lab 1.2.0 do not record it. */
export function readFormattedSize(realPath: string): number | undefined {
  const start = Buffer.alloc(32);
  const file = openSync(realPath, 'r');
  readSync(file, start);
  closeSync(file);
  const size = /^formatted (\d+) /.exec(start.toString())?.[1];
  return size === undefined ? undefined : Number(size);
}
