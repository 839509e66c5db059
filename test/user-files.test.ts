import { truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { decodeUserText, readUserStream, readUserText } from '../src/util/user-files.ts';
import { createTempDirectory } from './cli/process.ts';

const text = 'name: a\r\nhost: café 😀\n';
const utf16 = (source: string) => Buffer.from(source, 'utf16le');

test.each([
  ['UTF-8', Buffer.from(text)],
  ['UTF-8 with a byte order mark', Buffer.from(`\uFEFF${text}`)],
  ['UTF-16LE', utf16(`\uFEFF${text}`)],
  ['UTF-16BE', utf16(`\uFEFF${text}`).swap16()],
])('%s is decoded', (_, bytes) => {
  expect(decodeUserText(bytes, 'f', 'lab.yaml')).toBe(text);
});

test.each([
  ['Latin-1', Buffer.from('a\ncaf\xe9\n', 'latin1'), 'f:2:4: invalid UTF-8\n  save the file as UTF-8'],
  ['UTF-8 that ends within a character', Buffer.from('a\n\né').subarray(0, -1), 'f:3:1: invalid UTF-8'],
  ['UTF-16 with half a surrogate pair', utf16('\uFEFFa\n\uD83Db'), 'f:2:1: invalid UTF-16LE'],
  ['UTF-16 without a byte order mark', utf16('a\n'), 'f:1:2: found a NUL byte'],
  ['UTF-32', Buffer.from([0xff, 0xfe, 0, 0, 0x61, 0, 0, 0]), 'f:1:1: found a NUL byte'],
])('%s is refused at its line', (_, bytes, message) => {
  expect(() => decodeUserText(bytes, 'f', 'lab.yaml')).toThrow(
    expect.objectContaining({ exitCode: 2, message: expect.stringContaining(message) as string }),
  );
});

test.each([
  ['lab.yaml', '256 KiB', 256 * 1024],
  ['a domain file', '1 MiB', 1024 ** 2],
  ['a resource file', '4 MiB', 4 * 1024 ** 2],
  ['cluster.conf', '1 MiB', 1024 ** 2],
] as const)('%s may have up to %s', (kind, shown, limit) => {
  const path = join(createTempDirectory(), 'file');
  writeFileSync(path, 'a'.repeat(limit));
  expect(readUserText(path, kind)).toHaveLength(limit);
  // The second size is more than readFileSync can read.
  for (const size of [limit + 1, 3 * 1024 ** 3]) {
    truncateSync(path, size);
    expect(() => readUserText(path, kind)).toThrow(`${path}: is larger than ${shown}, the limit for ${kind}`);
  }
});

test('a character may span two chunks of a stream', async () => {
  const chunks = [...Buffer.from(text)].map((byte) => Buffer.of(byte));
  expect(await readUserStream(() => Readable.from(chunks), 'stdin', 'lab.yaml')).toBe(text);
});

test('an endless stream is refused', async () => {
  function* repeat() {
    for (;;) yield Buffer.alloc(65536, 'a');
  }
  await expect(readUserStream(() => Readable.from(repeat()), 'stdin', 'lab.yaml')).rejects.toThrow(
    'stdin: is larger than 256 KiB',
  );
});
