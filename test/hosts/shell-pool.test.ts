import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { localChannel } from '../../src/hosts/channel.ts';
import { CommandShell } from '../../src/hosts/command-shell.ts';
import { ShellHost } from '../../src/hosts/shell-host.ts';
import type { Argv } from '../../src/model/host.ts';
import { isRunning, listProcesses } from '../processes.ts';

/** Creates a host with pooled shells. `spawned` lists the spawned processes, `debugLog` what --debug would print. */
function createPooledHost() {
  const directory = mkdtempSync(join(tmpdir(), 'lab-shells-'));
  const [spawned, debugLog]: [string[], string[]] = [[], []];
  const wrap = (argv: Argv, tty?: boolean, lock?: string): Argv => {
    spawned.push(argv.join(' '));
    return ['sh', '-c', 'echo >> "$0"; exec "$@"', join(directory, 'starts'), ...localChannel.wrap(argv, tty, lock)];
  };
  const channel = { wrap, sharesShells: true, isLost: () => false, close: async () => {} };
  const host = new ShellHost(
    'box',
    async () => channel,
    (_, description) =>
      ({ stderr }) =>
        debugLog.push(description, stderr),
  );
  onTestFinished(async () => {
    host.kill();
    await host.close();
    rmSync(directory, { recursive: true });
  });
  const tempPath = (name: string) => join(directory, name);
  return { host, tempPath, spawned, debugLog, countProcesses: () => readFileSync(tempPath('starts'), 'utf8').length };
}

test('short commands share one shell, and each has its own exit code and output', async () => {
  const { host, tempPath, countProcesses } = createPooledHost();
  expect(await host.run(['mkdir', '-v', tempPath("it's a")])).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/created/),
  });
  expect(await host.run(['mkdir', tempPath("it's a")])).toMatchObject({
    code: 1,
    stdout: '',
    stderr: expect.stringMatching(/exists/),
  });
  expect(countProcesses()).toBe(1);
});

test('every byte value can be written, even before a digit, and content never appears in argv or logs', async () => {
  const { host, tempPath, spawned, debugLog } = createPooledHost();
  const bytes = Buffer.concat([
    Buffer.from([...Array(256).keys()].flatMap((byte) => [byte, 0x31])),
    Buffer.from('sesame'),
  ]);
  await host.writeFile(tempPath('key'), bytes, 0o600);
  expect(readFileSync(tempPath('key'))).toEqual(bytes);
  expect([...spawned, ...debugLog].join()).not.toMatch(/sesame|\\163\\145/);
});

test('a hung command times out without blocking other commands', async () => {
  const { host, tempPath } = createPooledHost();
  await execa('mkfifo', [tempPath('fifo')]);
  const hanging = host.run(['cp', tempPath('fifo'), tempPath('copy')], { timeoutMs: 500 });
  expect(await host.run(['mkdir', tempPath('other')])).toMatchObject({ code: 0 });
  expect(await hanging).toMatchObject({ ending: 'timed-out' });
  await expect.poll(() => isRunning(tempPath('fifo')), { timeout: 30_000 }).toBe(false);
});

test('a second Ctrl-C kills a command immediately', async () => {
  const { host, tempPath } = createPooledHost();
  await execa('mkfifo', [tempPath('fifo')]);
  const hanging = host.run(['cp', tempPath('fifo'), tempPath('copy')]);
  // The shell that is about to run cp has the same arguments, so look at the program too.
  const hasStarted = () => listProcesses().some(({ command }) => command.startsWith(`cp ${tempPath('fifo')}`));
  await expect.poll(hasStarted, { timeout: 30_000 }).toBe(true);

  host.kill();

  expect(await hanging).toMatchObject({ ending: 'cancelled' });
  expect(isRunning(tempPath('fifo'))).toBe(false);
});

test('closing a run’s idle shells releases the work lock', async () => {
  const { host, tempPath } = createPooledHost();
  await host.run(['mkdir', tempPath('before the lock')]);
  host.lockFile = tempPath('lock');
  await host.run(['mkdir', tempPath('a')]);
  expect((await execa('flock', ['-n', tempPath('lock.work'), 'true'], { reject: false })).exitCode).toBe(1);
  host.closeIdleShells();
  expect((await execa('flock', ['-w', '30', tempPath('lock.work'), 'true'])).exitCode).toBe(0);
});

test('if lab dies, a running command continues and holds the work lock until it exits', async () => {
  const { tempPath } = createPooledHost();
  await execa('mkfifo', [tempPath('fifo')]);
  const shell = new CommandShell('local', localChannel, tempPath('lock'));
  const copy = `touch ${tempPath('begun')}; cp ${tempPath('fifo')} ${tempPath('copy')}`;
  const lost = shell.run(['sh', '-c', copy], { signal: new AbortController().signal, keepsShell: true });
  await expect.poll(() => existsSync(tempPath('begun')), { timeout: 30_000 }).toBe(true);
  shell.close();
  expect((await execa('flock', ['-w', '0.5', tempPath('lock.work'), 'true'], { reject: false })).exitCode).toBe(1);
  await execa('sh', ['-c', 'echo whole > "$0"', tempPath('fifo')]);
  await execa('flock', ['-w', '30', tempPath('lock.work'), 'true']);
  expect(readFileSync(tempPath('copy'), 'utf8')).toBe('whole\n');
  expect(await lost).toMatchObject({ ending: 'lost' });
});
