import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import printIfRenamableScript from '../../../src/experiment/check/scenarios/agent/print-if-renamable.sh';
import { sh } from '../../../src/model/sh.ts';

test('lab check never moves a file out of a mounted directory, even through a symlink', async () => {
  // The script rejects everything under /dev, which contains the tests' TMPDIR.
  const root = mkdtempSync('/var/tmp/lab-vanish-');
  onTestFinished(() => rmSync(root, { recursive: true }));
  mkdirSync(join(root, 'src'));
  for (const name of ['src/conf', 'src.conf']) writeFileSync(join(root, name), '');
  symlinkSync('src', join(root, 'link'));

  const outputs = ['src/conf', 'link/conf', 'src.conf'].map(async (name) => {
    const [program, ...args] = sh(printIfRenamableScript, join(root, name), join(root, 'src'));
    return (await execa(program, args)).stdout;
  });

  expect(await Promise.all(outputs)).toEqual(['', '', join(root, 'src.conf')]);
});
