import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parseOdHexDump } from '../../../src/facts/file-bytes.ts';
import { parseGfs2Directory, parseGfs2Superblock } from '../../../src/drivers/clusters/gfs2-superblock.ts';

/** Blocks written by a real mkfs.gfs2; see the fixture for details. */
const [superblock, master, index] = readFileSync(new URL('gfs2-blocks.txt', import.meta.url), 'utf8')
  .split('\n\n')
  .slice(1)
  .map(parseOdHexDump) as [Buffer, Buffer, Buffer];

test('parses a real GFS2 superblock', () => {
  expect(parseGfs2Superblock(superblock)).toEqual({
    table: 'lolcats:shared',
    uuid: '6aab27db2637492c8942c498cab6064f',
    blockSize: 4096,
    master: 2072,
  });
});

test('finds the system files and one journal per node', () => {
  const names = ['.', '..', 'jindex', 'per_node', 'inum', 'statfs', 'rindex', 'quota'];
  expect([...(parseGfs2Directory(master)?.blocks.keys() ?? [])]).toEqual(names);
  expect(parseGfs2Directory(master)?.blocks.get('jindex')).toBe(2073);
  expect(parseGfs2Directory(index)).toMatchObject({ entries: 4 });
  expect([...(parseGfs2Directory(index)?.blocks.keys() ?? [])]).toEqual(['.', '..', 'journal0', 'journal1']);
});

test('rejects unrelated bytes, other GFS2 blocks, truncated input and GFS1', () => {
  expect(parseGfs2Superblock(Buffer.alloc(272))).toBeUndefined();
  expect(parseGfs2Superblock(master)).toBeUndefined();
  expect(parseGfs2Superblock(superblock.subarray(0, 200))).toBeUndefined();
  const gfs = Buffer.from(superblock);
  gfs.writeUInt32BE(1309, 24);
  expect(parseGfs2Superblock(gfs)).toBeUndefined();
  expect(parseGfs2Directory(superblock)).toBeUndefined();
  expect(parseGfs2Directory(Buffer.alloc(4096))).toBeUndefined();
});
