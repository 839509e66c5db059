import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { describe, expect, test } from 'vitest';
import { applyChange } from '../../src/engine/apply.ts';
import { expandChanges } from '../../src/engine/expand.ts';
import { killProcessGroup } from '../../src/hosts/programs.ts';
import { type CommandChange, describeChange } from '../../src/model/change.ts';
import type { Host } from '../../src/model/host.ts';
import { sh } from '../../src/model/sh.ts';
import runOnceScript from '../../src/steps/run-once.sh';
import { parseCommandRecord, planOnceOnlyCommand, quoteCommand } from '../../src/steps/run-once.ts';
import { userScriptArgv } from '../../src/steps/user-script.ts';
import { assertDefined } from '../../src/util/assert-defined.ts';
import { createTempDirectory } from '../cli/process.ts';
import { createLocalGuest } from './local-guest.ts';

const id = 'a'.repeat(64);

/** Prints from the child process, so that the child exists by the time the test sends its signal. */
const slowCommand = `sh -c 'echo started; echo started >&2; exec sleep 600'`;

/** Sends SIGTERM to a script's process group during its `slowCommand`, and returns the record. */
async function cancel(script: string, ifCancelled = 'failed') {
  const record = join(createTempDirectory(), 'record');
  const [shell, ...args] = userScriptArgv(script, sh(runOnceScript, record, id, id, ifCancelled));
  const command = execa(shell, args, { detached: true, reject: false });
  await Promise.all([once(command.stdout, 'data'), once(command.stderr, 'data')]);
  killProcessGroup(command.pid);
  await command;
  return parseCommandRecord(readFileSync(record, 'utf8'));
}

describe.for([
  { kind: 'a command', shebang: '' },
  { kind: 'a script with a shebang line', shebang: '#!/bin/bash\n' },
])('$kind that is cancelled', ({ shebang }) => {
  test.each(['failed', 'unknown'])(
    'is recorded as %s, although the signal also reaches the filters of its output',
    async (outcome) => {
      // The handler outlasts a filter that dies. run-once.sh then prints "Terminated".
      const script = `trap 'sleep 0.5; trap - TERM; kill $$' TERM; ${slowCommand}`;

      expect(await cancel(shebang + script, outcome)).toEqual({ succeeded: [], unfinished: { id, outcome } });
    },
  );

  test.each([':', 'echo cleaning up', 'exit 0'])(
    'has an unknown outcome if it exits with 0 after the SIGTERM handler %j',
    async (handler) => {
      const record = await cancel(`${shebang}trap '${handler}' TERM; ${slowCommand}; true`);

      expect(record).toEqual({ succeeded: [], unfinished: { id, outcome: 'unknown' } });
    },
  );
});

describe('a command that reboots', () => {
  const reboot = { id, text: 'reboot', doneLine: id };

  test.each(['running', 'degraded'])('is followed by a wait until systemd reports %s', async (booted) => {
    // Observed on Debian 12: late in a shutdown, `systemctl is-system-running` prints "unknown", then nothing.
    const states = ['stopping', 'unknown', '', 'starting', booted];
    const guest: Host = {
      ...createLocalGuest(createTempDirectory()),
      read: (argv) => Promise.resolve({ argv, code: 1, stdout: `${states.shift()}\n`, stderr: '' }),
    };
    const [, wait] = expandChanges(planOnceOnlyCommand('/record', reboot));

    await applyChange(assertDefined(wait, 'the wait'), guest, () => {});

    expect(states).toEqual([]);
  });

  test('is no longer waited for after Ctrl-C', async () => {
    const [, wait] = expandChanges(planOnceOnlyCommand('/record', reboot));
    const signal = AbortSignal.abort(new Error('interrupted'));

    const waiting = applyChange(assertDefined(wait, 'the wait'), {} as Host, () => {}, { signal });

    await expect(waiting).rejects.toThrow('interrupted');
  });

  test('has an unknown outcome if the shutdown kills it, so it does not reboot again unasked', async () => {
    const record = join(createTempDirectory(), 'record');
    const text = 'kill -TERM 0; sleep 600 # || reboot';
    // `lacksSystemd` keeps the command from moving itself into this machine's init.scope.
    const [change] = planOnceOnlyCommand(record, { ...reboot, text }, { lacksSystemd: true });
    const [shell, ...args] = (change as CommandChange).argv;

    await execa(shell, args, { detached: true, reject: false });

    expect(parseCommandRecord(readFileSync(record, 'utf8')).unfinished).toEqual({ id, outcome: 'unknown' });
  });

  test('does not wait for systemd on a guest that has init scripts', () => {
    expect(planOnceOnlyCommand('/record', reboot, { lacksSystemd: true }).map(describeChange)).toEqual(['reboot']);
  });
});

test('a message identifies a script by its first line after the shebang', () => {
  expect(quoteCommand('#!/bin/bash\n\nmkfs /dev/vdb\nmount /dev/vdb\n')).toBe('`mkfs /dev/vdb …`');
});
