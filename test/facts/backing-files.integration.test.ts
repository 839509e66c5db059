import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { addBackingFiles } from '../../src/facts/backing-files.ts';
import { localChannel } from '../../src/hosts/channel.ts';
import { HostConnectionPool } from '../../src/hosts/connection-pool.ts';

/* Reads images that qemu-img has written. */

const directory = mkdtempSync(join(tmpdir(), 'lab-backing-'));
const at = (name: string) => join(directory, name);
const hosts = new HostConnectionPool({ hosts: new Map([['host', async () => localChannel]]) });
afterAll(() => hosts.close());

mkdirSync(at('sub'));
writeFileSync(at('base é.img'), Buffer.alloc(1024 ** 2));

function createOverlay(name: string, format: string, backing: string, backingFormat = 'raw') {
  execFileSync('qemu-img', ['create', '-q', '-f', format, '-u', '-b', backing, '-F', backingFormat, at(name), '1M']);
  return at(name);
}

const follow = (...disks: string[]) => addBackingFiles(hosts.host('host'), disks);

test.each([
  ['qcow2', at('base é.img')],
  ['qcow', at('base é.img')],
  ['qcow2', '../base é.img'],
  ['qcow2', `file:${at('base é.img')}`],
  ['qcow2', `json:${JSON.stringify({ driver: 'raw', file: { driver: 'file', filename: at('base é.img') } })}`],
])('finds the backing file of a %s image that names it %s', async (format, backing) => {
  const overlay = createOverlay('sub/overlay', format, backing);

  expect(await follow(overlay)).toEqual([overlay, at('base é.img')]);
});

test('follows a chain, and stops at a cycle', async () => {
  const chain = [createOverlay('a', 'qcow2', 'b', 'qcow2'), createOverlay('b', 'qcow2', 'c', 'qcow2')];
  const last = createOverlay('c', 'qcow2', 'a', 'qcow2');

  expect(await follow(at('a'))).toEqual([...chain, last]);
});

test('adds nothing for other files', async () => {
  execFileSync('qemu-img', ['create', '-q', '-f', 'qcow2', at('standalone'), '1M']);
  writeFileSync(at('empty'), '');
  const disks = [at('standalone'), at('base é.img'), at('empty'), at('missing'), at('sub'), 'relative.img'];

  expect(await follow(...disks)).toEqual(disks);
});
