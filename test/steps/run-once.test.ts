import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { describe, expect, test } from 'vitest';
import { killProcessGroup } from '../../src/hosts/programs.ts';
import { parseCommandRecord, planOnceOnlyCommand, quoteCommand } from '../../src/steps/run-once.ts';
import { createTempDirectory } from '../cli/process.ts';

const id = 'a'.repeat(64);

/** Prints from the child process, so that the child exists by the time the test sends its signal. */
const slowCommand = `sh -c 'echo started; echo started >&2; exec sleep 600'`;

const unknown = { succeeded: [], unfinished: { id, outcome: 'unknown' } };
const failed = { succeeded: [], unfinished: { id, outcome: 'failed' } };

/**
 * Starts a script as a once-only command.
 * @param isShuttingDown - what the init system reports, whichever one this machine has
 */
function start(text: string, { isShuttingDown = false, cutInput = (input: string) => input } = {}) {
  const directory = createTempDirectory();
  const answers = isShuttingDown
    ? { systemctl: 'stopping', runlevel: '3 6' }
    : { systemctl: 'running', runlevel: 'N 3' };
  for (const [program, answer] of Object.entries(answers))
    writeFileSync(join(directory, program), `#!/bin/sh\necho ${answer}\n`, { mode: 0o755 });
  const record = join(directory, 'record');
  const { argv, input = '' } = planOnceOnlyCommand(record, { id, text });
  const env = { PATH: `${directory}:${process.env.PATH}` };
  const command = execa(argv[0], argv.slice(1), { input: cutInput(input), env, detached: true, reject: false });
  const readRecord = async () => {
    await command;
    return parseCommandRecord(readFileSync(record, 'utf8'));
  };
  return { command, readRecord };
}

/** Sends SIGTERM to a script's process group during its `slowCommand`, and returns the record. */
async function cancel(script: string) {
  const { command, readRecord } = start(script);
  await Promise.all([once(command.stdout, 'data'), once(command.stderr, 'data')]);
  killProcessGroup(command.pid);
  return readRecord();
}

describe.for([
  { kind: 'a command', shebang: '' },
  { kind: 'a script with a shebang line', shebang: '#!/bin/bash\n' },
])('$kind', ({ shebang }) => {
  test.each([':', 'echo cleaning up', 'exit 0', 'exit 1', 'trap - TERM; kill $$'])(
    'has an unknown outcome if it is cancelled and has the SIGTERM handler %j',
    async (handler) => {
      expect(await cancel(`${shebang}trap '${handler}' TERM; ${slowCommand}; true`)).toEqual(unknown);
    },
  );

  test.each(['kill -KILL $$', 'kill -TERM $$', 'kill -HUP 0; sleep 600', `sh -c 'kill -KILL $$'`])(
    'has an unknown outcome if it is killed by %j',
    async (script) => {
      expect(await start(shebang + script).readRecord()).toEqual(unknown);
    },
  );

  test.each(['exit 1', 'echo reboot; exit 1', 'ssh() { return 255; }; ssh a2'])('%j is a failure', async (script) => {
    expect(await start(shebang + script).readRecord()).toEqual(failed);
  });

  test('has an unknown outcome if it fails during a shutdown', async () => {
    expect(await start(`${shebang}exit 1`, { isShuttingDown: true }).readRecord()).toEqual(unknown);
  });

  test('is done if it succeeds during a shutdown, as a plain reboot does', async () => {
    expect(await start(`${shebang}true`, { isShuttingDown: true }).readRecord()).toEqual({ succeeded: [id] });
  });

  test('is in no process’s arguments or environment', async () => {
    const secret = randomUUID();
    // The brackets keep grep from finding itself.
    const pattern = `[${secret.charAt(0)}]${secret.slice(1)}`;
    const search = `grep -ls '${pattern}' /proc/[0-9]*/cmdline /proc/[0-9]*/environ`;

    const { stdout } = await start(`${shebang}password=${secret}; ${search}; echo searched`).command;

    expect(stdout).toBe('searched');
  });

  test('reads /dev/null, not its own text', async () => {
    const { stdout } = await start(`${shebang}cat\n[ /dev/stdin -ef /dev/null ] && echo "$#" arguments\n`).command;

    expect(stdout).toBe('0 arguments');
  });

  test('arrives as typed, however long it is', async () => {
    const text = `%s \\n $HOME 'é"\n# end of script\n\n${'x'.repeat(200_000)}`;

    expect((await start(`${shebang}cat <<'EOF'\n${text}\nEOF\n`).command).stdout).toBe(text);
  });

  test('does not run if only part of it arrives', async () => {
    const { command, readRecord } = start(`${shebang}echo /srv/old`, {
      cutInput: (input) => input.replace(/old.*/s, ''),
    });

    expect(await command).toMatchObject({ exitCode: 1, stdout: '', stderr: 'the script arrived incomplete' });
    expect(await readRecord()).toEqual(failed);
  });
});

test.each([
  [`started ${id}\n${id}  init-db; reboot\n`, { succeeded: [id] }],
  [`started ${id}\nfailed ${id}\n`, failed],
  [`started ${id}\n`, unknown],
])('the record %j from version 2.2 keeps its meaning', (text, expected) => {
  expect(parseCommandRecord(text)).toEqual(expected);
});

test('a message identifies a script by its first line after the shebang', () => {
  expect(quoteCommand('#!/bin/bash\n\nmkfs /dev/vdb\nmount /dev/vdb\n')).toBe('`mkfs /dev/vdb …`');
});
