import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { describe, expect, onTestFinished, test } from 'vitest';
import { loadLabConfig } from '../../src/labs/lab-file.ts';
import { Journal } from '../../src/engine/journal.ts';
import { InvalidInputError } from '../../src/model/errors.ts';
import { createTempDirectory } from './process.ts';

/* Unusable files must be rejected promptly, with exit code 2. */

const isRoot = process.getuid?.() === 0;

const files: readonly (readonly [string, (path: string) => unknown, string])[] = [
  ['a directory', (path) => mkdirSync(path), 'is not a regular file'],
  ['a FIFO with no writer', (path) => execa('mkfifo', [path]), 'is not a regular file'],
  ['an endless device', (path) => symlinkSync('/dev/zero', path), 'is not a regular file'],
  [
    '100 MB',
    (path) => {
      writeFileSync(path, '');
      truncateSync(path, 1e8);
    },
    ': is larger than 256 KiB, the limit for lab.yaml',
  ],
  ['a dangling symlink', (path) => symlinkSync('/nowhere/at/all', path), 'does not exist'],
  ['a symlink loop', (path) => symlinkSync(path, path), 'cannot be read: ELOOP'],
  ['Latin-1', (path) => writeFileSync(path, Buffer.from('name: a\nhost: caf\xe9\n', 'latin1')), 'invalid UTF-8'],
  ['corrupted by a NUL byte', (path) => writeFileSync(path, 'name: "a\0b"\nguests: {a: }\n'), ':1:9: found a NUL byte'],
];

describe('a lab.yaml that is', () => {
  test.each(files)('%s', async (_, create, expectedMessage) => {
    const path = join(createTempDirectory(), 'lab.yaml');
    await create(path);
    expect(() => loadLabConfig({ file: path })).toThrow(InvalidInputError);
    expect(() => loadLabConfig({ file: path })).toThrow(expectedMessage);
  });
  test('unreadable', () => {
    // Only its owner can enter TMPDIR, and the error must come from the file's own mode.
    const directory = mkdtempSync('/tmp/lab-unreadable-');
    onTestFinished(() => rmSync(directory, { recursive: true }));
    chmodSync(directory, 0o755);
    const path = join(directory, 'lab.yaml');
    writeFileSync(path, 'guests: {a: }');
    chmodSync(path, 0);
    // Root bypasses file permissions, so read as nobody.
    if (isRoot) process.seteuid?.(65_534);
    try {
      expect(() => loadLabConfig({ file: path })).toThrow('cannot be read: EACCES');
    } finally {
      if (isRoot) process.seteuid?.(0);
    }
  });
  test.each([
    ['with a NUL', 'a\0b'],
    ['of 5000 characters', 'x'.repeat(5000)],
    ['whose parent is a file', 'lab.yaml/x'],
  ])('given a name %s', (_, name) => {
    writeFileSync(join(createTempDirectory(), 'lab.yaml'), '');
    expect(() => loadLabConfig({ file: name })).toThrow(InvalidInputError);
  });
});

describe('a journal that is', () => {
  test('a directory', async () => {
    const warnings: string[] = [];
    const journal = new Journal(createTempDirectory(), (warning) => warnings.push(warning));
    expect(await journal.findUnfinishedRun()).toBeUndefined();
    await journal.add({ is: 'ended' });
    expect(warnings).toEqual([expect.stringMatching(/cannot access the journal .* \(EISDIR.*; continuing without it/)]);
  });
  test('truncated in its last line does not affect the next run', async () => {
    const path = join(createTempDirectory(), 'journal.jsonl');
    await new Journal(path).begin('lab up');
    truncateSync(path, 20);
    const next = new Journal(path);
    await next.begin('lab down');
    await next.add({ is: 'started', id: '1.key' });
    expect(await new Journal(path).findUnfinishedRun()).toMatchObject({ command: 'lab down', ids: ['1.key'] });
  });
  test('huge and full of garbage', async () => {
    const path = join(createTempDirectory(), 'journal.jsonl');
    const line = '{"is":"run","at":"","command":"lab up"}\n';
    writeFileSync(path, `null\n5\n{"is":"toString"}\n\0\n${'['.repeat(100_000)}\n${line.repeat(50_000)}`);
    expect(await new Journal(path).findUnfinishedRun()).toMatchObject({ command: 'lab up' });
  });
});
