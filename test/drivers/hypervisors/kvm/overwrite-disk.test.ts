import { execFileSync } from 'node:child_process';
import { closeSync, openSync, statSync, truncateSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import overwriteDiskScript from '../../../../src/drivers/hypervisors/kvm/overwrite-disk.pl';
import { createTempDirectory } from '../../../cli/process.ts';

const MiB = 2 ** 20;

/**
 * Writes a sparse disk.
 * @param size - the size in bytes
 * @param blocks - the text at each offset
 */
function writeSparseDisk(path: string, size: number, blocks: Readonly<Record<number, string>>): string {
  const file = openSync(path, 'w');
  for (const [offset, text] of Object.entries(blocks)) writeSync(file, text, Number(offset));
  closeSync(file);
  truncateSync(path, size);
  return path;
}

const saved = { 0: 'boot', [3 * MiB - 2]: 'over two blocks', [90 * MiB + 5]: 'end' };

test.each([
  ['is unchanged', 91 * MiB, saved],
  ['has different data', 91 * MiB, { ...saved, 7: 'x', [3 * MiB]: 'y', [90 * MiB + 6]: 'z' }],
  ['has data where the saved one has none', 91 * MiB, { ...saved, [40 * MiB]: 'new', [91 * MiB - 1]: 'n' }],
  ['has no data where the saved one has some', 91 * MiB, {}],
  ['is larger', 200 * MiB, { ...saved, [150 * MiB]: 'new' }],
  ['is smaller and ends mid-block', 5 * MiB + 100, { 0: 'boot' }],
  ['is empty', 0, {}],
])('a disk that %s ends up identical to the saved disk', (_, size, blocks) => {
  const directory = createTempDirectory();
  const from = writeSparseDisk(join(directory, 'saved'), 91 * MiB + 12, saved);
  const to = writeSparseDisk(join(directory, 'disk'), size, blocks);
  execFileSync('perl', ['-e', overwriteDiskScript, from, to]);
  execFileSync('cmp', [from, to]);
  expect(statSync(to).blocks * 512).toBeLessThan(8 * MiB);
});
