import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import stopScript from '../../src/hosts/stop-command.sh';
import { sh } from '../../src/model/sh.ts';

/** Starts a process in its own session, and returns what supervisor.sh would report for it. */
function startSession() {
  const child = spawn('sleep', ['600'], { detached: true, stdio: 'ignore' });
  onTestFinished(() => void child.kill('SIGKILL'));
  const readStatFields = () => readFileSync(`/proc/${child.pid}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? [];
  const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
  return {
    child,
    readStatFields,
    identity: { session: String(child.pid), boot, started: String(readStatFields()[19]) },
  };
}

function stop({ session, boot, started }: ReturnType<typeof startSession>['identity']) {
  const [program, ...args] = sh(stopScript, session, boot, started, '5');
  return execa(program, args);
}

test('a command is stopped, and stopping it again confirms that it has ended', async () => {
  const { child, identity } = startSession();

  const [exit] = await Promise.all([once(child, 'exit'), stop(identity)]);

  expect(exit).toEqual([null, 'SIGTERM']);
  await stop(identity);
});

test.each([
  ['after a reboot', { boot: 'another-boot' }],
  ['later', { started: '1' }],
])('a process that received the command’s session ID %s is left alone', async (_, difference) => {
  const { readStatFields, identity } = startSession();

  await stop({ ...identity, ...difference });

  expect(readStatFields()[0]).toMatch(/[RS]/);
});
