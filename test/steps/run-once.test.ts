import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { sh } from '../../src/model/sh.ts';
import runOnceScript from '../../src/steps/run-once.sh';
import { parseCommandRecord } from '../../src/steps/run-once.ts';
import { createTempDirectory } from '../cli/process.ts';

const id = 'a'.repeat(64);

test.each(['failed', 'unknown'])(
  'a cancelled command is recorded as %s, even if the readers of its output have ended first',
  async (outcome) => {
    const record = join(createTempDirectory(), 'record');
    const [shell, ...args] = sh(runOnceScript, record, id, id, outcome, 'sh', '-c', 'read -r _; kill -s TERM 0');
    const recorder = execa(shell, args, { detached: true, reject: false, buffer: false });
    await once(recorder.stderr.destroy(), 'close');

    recorder.stdin.end('\n');

    expect(await recorder).toMatchObject({ exitCode: 143 });
    expect(parseCommandRecord(readFileSync(record, 'utf8')).unfinished).toEqual({ id, outcome });
  },
);
