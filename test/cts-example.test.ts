import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { scratch } from './cli/process.ts';

/** Runs the test of examples/pacemaker-cts without guests, with a CTS that only prints these lines. */
function afterCtsPrinted(lines: readonly string[]) {
  const directory = scratch();
  cpSync('examples/pacemaker-cts/test', join(directory, 'test'), { recursive: true });
  mkdirSync(join(directory, 'pacemaker'));
  writeFileSync(join(directory, 'printed'), lines.map((line) => `${line}\n`).join(''));
  for (const name of ['python3', 'ping'])
    writeFileSync(join(directory, name), '#!/bin/sh\ncat printed\n', { mode: 0o755 });
  const env = { PATH: `${directory}:${process.env.PATH ?? ''}`, LAB_GUESTS: '', LAB_SEED: '1' };
  return spawnSync('sh', [join(directory, 'test/cts.sh')], { env, encoding: 'utf8' });
}

const badNews = (error: string) => `BadNews: 2026-12-26T10:00:00+0000 molly pacemakerd[357]:  error: ${error}`;
const race = badNews('Could not get executable for PID 362: No such file or directory');

test('the example of CTS passes in spite of the harmless race of pacemakerd', () => {
  expect(afterCtsPrinted([race, 'all done']).status).toBe(0);
});

test('the example of CTS fails after any other error in a log, and names it last', () => {
  const other = badNews('pacemaker-based[362] exited with status 1');

  const { status, stdout } = afterCtsPrinted([race, other, 'all done']);

  expect([status, stdout.trimEnd().split('\n').at(-1)]).toEqual([1, other]);
});
