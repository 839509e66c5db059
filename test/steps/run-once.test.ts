import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { killProcessGroup } from '../../src/hosts/programs.ts';
import { sh } from '../../src/model/sh.ts';
import runOnceScript from '../../src/steps/run-once.sh';
import { parseCommandRecord } from '../../src/steps/run-once.ts';
import { userScriptArgv } from '../../src/steps/user-script.ts';
import { createTempDirectory } from '../cli/process.ts';

const id = 'a'.repeat(64);

test.each(['failed', 'unknown'])(
  'a cancelled command is recorded as %s, although the signal also reaches the filters of its output',
  async (outcome) => {
    // The handler outlasts a filter that dies. run-once.sh then prints "Terminated".
    const script = `trap 'sleep 0.5; trap - TERM; kill $$' TERM; echo started; echo started >&2; sleep 600 & wait`;
    const record = join(createTempDirectory(), 'record');
    const [shell, ...args] = userScriptArgv(script, sh(runOnceScript, record, id, id, outcome));
    const command = execa(shell, args, { detached: true, reject: false });
    await Promise.all([once(command.stdout, 'data'), once(command.stderr, 'data')]);

    killProcessGroup(command.pid);

    await command;
    expect(parseCommandRecord(readFileSync(record, 'utf8')).unfinished).toEqual({ id, outcome });
  },
);
