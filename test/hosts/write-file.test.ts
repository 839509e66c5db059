import * as fs from 'node:fs';
import { execa } from 'execa';
import { describe, expect, onTestFinished, test } from 'vitest';
import writeScript from '../../src/hosts/write-file.sh';
import { unsafePathExitCode } from '../../src/model/sh.ts';
import { useWriteFixture } from './write-fixture.ts';

/* Runs the real write script against links and directories that an attacker has planted at the destination. */

const { host, secret, at, modeOf, untouched, refused } = useWriteFixture();

test('a new file has its bytes and mode, and its directories are not open to others, whatever the umask', async () => {
  const originalUmask = process.umask(0);
  onTestFinished(() => void process.umask(originalUmask));
  await host.writeFile(at('ours', 'a b', 'c', 'key'), secret, 0o600);
  await host.writeFile(at('ours', 'a b', 'program'), secret, 0o755);
  expect(fs.readFileSync(at('ours', 'a b', 'c', 'key'))).toEqual(secret);
  expect(
    [['a b'], ['a b', 'c'], ['a b', 'c', 'key'], ['a b', 'program']].map((path) => modeOf(at('ours', ...path))),
  ).toEqual([0o755, 0o755, 0o600, 0o755]);
  expect(fs.readdirSync(at('ours', 'a b'))).toEqual(['c', 'program']);
});

describe('a link is replaced, not followed', () => {
  test.each(['file', 'directory', 'missing path'] as const)('at the destination, pointing to a %s', async (kind) => {
    const target = at({ file: 'victim', directory: 'elsewhere', 'missing path': 'missing' }[kind]);
    if (kind === 'directory') fs.mkdirSync(target);
    fs.symlinkSync(target, at('ours', 'key'));
    await host.writeFile(at('ours', 'key'), secret, 0o644);
    expect(fs.lstatSync(at('ours', 'key')).isFile()).toBe(true);
    untouched();
    if (kind === 'directory') expect(fs.readdirSync(target)).toEqual([]);
    if (kind === 'missing path') expect(fs.existsSync(target)).toBe(false);
  });

  test('at the temporary path', async () => {
    // Only the shell knows $$, so it plants the link itself just before the script runs.
    const plant = 'ln -s "$VICTIM" "${1%/*}/.lab.$$.tmp"\n';
    await execa('sh', ['-c', plant + writeScript, 'sh', at('ours', 'key'), '644', '28'], {
      input: secret,
      env: { VICTIM: at('victim') },
    });
    expect(fs.readFileSync(at('ours', 'key'))).toEqual(secret);
    untouched();
  });

  test('at the temporary path, as soon as that path is free', async () => {
    const script = writeScript.replace('set -C\n', 'set -C\nln -s "$VICTIM" "$temp"\n');
    expect(script).not.toBe(writeScript);
    const result = await execa('sh', ['-c', script, 'sh', at('ours', 'key'), '644', '28'], {
      input: secret,
      env: { VICTIM: at('victim') },
      reject: false,
    });
    expect(result.exitCode).not.toBe(0);
    expect(fs.existsSync(at('ours', 'key'))).toBe(false);
    untouched();
  });
});

describe('a path that other users can redirect is rejected, and nothing is created there', () => {
  test('a world-writable directory', async () => {
    fs.chmodSync(at('ours'), 0o777);
    await refused('ours', 'key');
    await refused('ours', 'deeper', 'key');
    expect(fs.readdirSync(at('ours'))).toEqual([]);
  });

  test('except a sticky directory, where others cannot replace our files', async () => {
    fs.chmodSync(at('ours'), 0o1777);
    await host.writeFile(at('ours', 'key'), secret, 0o600);
    expect(fs.readFileSync(at('ours', 'key'))).toEqual(secret);
  });

  test('a link to such a directory', async () => {
    fs.mkdirSync(at('open', 'deep'), { recursive: true });
    fs.chmodSync(at('open'), 0o777);
    fs.symlinkSync(at('open', 'deep'), at('ours', 'link'));
    await refused('ours', 'link', 'key');
    expect(fs.readdirSync(at('open', 'deep'))).toEqual([]);
  });

  test('the error gives the path, its owner and a hint', async () => {
    fs.chmodSync(at('ours'), 0o777);
    await expect(host.writeFile(at('ours', 'key'), secret, 0o600)).rejects.toMatchObject({
      message: `on local: refusing to write ${at('ours', 'key')}: ${at('ours')} is world-writable`,
      hint: expect.stringContaining('chmod go-w'),
    });
  });
});

test('arbitrary bytes are written unchanged', async () => {
  const bytes = Buffer.from(Uint8Array.from({ length: 200_003 }, (_, n) => (n * 7 + (n >> 8)) & 0xff));
  for (const desired of [bytes, Buffer.alloc(0)]) {
    await host.writeFile(at('it’s $HOME'), desired, 0o640);
    expect(fs.readFileSync(at('it’s $HOME')).equals(desired)).toBe(true);
  }
});

test('an incomplete transfer is never renamed into place', async () => {
  const result = await execa('sh', ['-c', writeScript, 'sh', at('ours', 'key'), '600', '100'], {
    input: 'short',
    reject: false,
  });
  expect([0, unsafePathExitCode]).not.toContain(result.exitCode);
  expect(fs.readdirSync(at('ours'))).toEqual([]);
});
