import { mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { executeRun } from '../../src/engine/scheduler.ts';
import { localChannel } from '../../src/hosts/channel.ts';
import { ShellHost } from '../../src/hosts/shell-host.ts';
import { type CommandChange, command, file } from '../../src/model/change.ts';
import { CommandFailedError, UnreachableError } from '../../src/model/errors.ts';
import type { CommandEnding, Host } from '../../src/model/host.ts';
import type { Step, Task } from '../../src/model/step.ts';
import { buildUserScriptCommand } from '../../src/steps/user-script.ts';
import { createEngineHarness, createFakeStep } from './harness.ts';

/* When the engine runs a command a second time, and what it tells the user. */

const succeeded: CommandEnding = { ending: 'exited', code: 0 };
const migrate = command(['migrate']);
const userMigrate = command(['migrate'], { isUserCommand: true });
const lost = (stop: () => Promise<boolean>): CommandEnding => ({ ending: 'lost', reason: 'the cable was cut', stop });

/** Runs a step in a guest that a `boot` step provides. */
async function runInGuest(plan: Task['plan'], host: Partial<Host>, task?: Partial<Step<Task>>, signal?: AbortSignal) {
  const boot = createFakeStep('boot', [], async () => [], { provides: 'molly', waitPolicy: { timeoutMs: 1000 } });
  const { options, steps } = createEngineHarness([
    boot,
    createFakeStep('setup', [boot], plan, { on: 'molly', ...task }),
  ]);
  const guest = { ...options.hosts.host('molly'), name: 'molly', ...host };
  const notices: string[] = [];
  const hosts = { ...options.hosts, host: () => guest };
  const running = executeRun({ ...options, hosts, signal, notify: (message) => notices.push(message) });
  await (signal ? expect(running).rejects.toThrow('interrupted') : running);
  return { ...steps[1], notices };
}

/** Runs a step that needs `change` until it has succeeded. Its runs end as listed. */
async function runWithEndings(change: CommandChange, endings: readonly CommandEnding[], task?: Partial<Step<Task>>) {
  let runs = 0;
  const run: Host['run'] = async (argv) => ({ argv, stdout: '', stderr: '', ...(endings[runs++] ?? succeeded) });
  const result = await runInGuest(async () => (runs > endings.length ? [] : [change]), { run }, task);
  return { ...result, runs };
}

test.each([124, 127, 255])('a user’s script that exits with %i runs once and reports that code', async (code) => {
  const log = join(mkdtempSync(join(tmpdir(), 'lab-runs-')), 'runs');
  const shell = new ShellHost('molly', async () => localChannel);
  onTestFinished(() => shell.close());
  // Without `isUserCommand`, to show that no exit code is taken for a lost connection.
  const { argv, input } = buildUserScriptCommand(`echo ran >> ${log}; echo migration failed >&2; exit ${code}`);
  const change = command(argv, { input, why: 'it' });

  const { failure } = await runInGuest(async () => [change], { run: (...args) => shell.run(...args) });

  expect(failure?.message).toBe(`command failed on molly with exit code ${code}: it\n    migration failed`);
  expect(readFileSync(log, 'utf8')).toBe('ran\n');
});

test('each repeat of a failed command prints its reason', async () => {
  const endings: CommandEnding[] = [
    { ending: 'signalled', signal: 'SIGKILL' },
    { ending: 'timed-out', timeoutMs: 1000 },
  ];

  expect(await runWithEndings(migrate, endings, { waitPolicy: { timeoutMs: 60_000 } })).toMatchObject({
    verdict: 'change',
    changes: [migrate],
    runs: 3,
    notices: [
      'setup: running `migrate` again: command was killed on molly by SIGKILL: migrate',
      'setup: running `migrate` again: command timed out on molly after 1 s: migrate',
    ],
  });
});

test('a command that succeeded without effect is repeated with a reason, unless it is the user’s', async () => {
  const task = { waitPolicy: { timeoutMs: 0, maxRetries: 1 } };

  expect(await runWithEndings(migrate, [succeeded], task)).toMatchObject({
    runs: 2,
    notices: ['setup: running `migrate` again: its effect is missing'],
  });
  expect(await runWithEndings(userMigrate, [succeeded], task)).toMatchObject({
    runs: 1,
    failure: { message: '`migrate` must run again, but lab runs your commands only once per run' },
  });
});

test('a failure that is not from the step’s own command, such as a failed rerun, causes no retry', async () => {
  const run = vi.fn<Host['run']>(async (argv) => ({ argv, stdout: '', stderr: '', ...succeeded }));
  let checks = 0;
  const plan = async () => {
    // The plan and the step's first check precede the wait.
    if (++checks === 3) throw new CommandFailedError({ host: 'molly', argv: ['other'], code: 1, stderr: '' });
    return [migrate];
  };

  const { failure } = await runInGuest(plan, { run }, { waitPolicy: { timeoutMs: 60_000 } });

  expect(failure?.message).toBe('command failed on molly with exit code 1: other');
  expect(run).toHaveBeenCalledOnce();
});

test('a user’s command that fails is not repeated, even in a step that retries', async () => {
  expect(
    await runWithEndings(userMigrate, [{ ending: 'exited', code: 1 }], { waitPolicy: { timeoutMs: 60_000 } }),
  ).toMatchObject({ runs: 1, failure: { message: 'command failed on molly with exit code 1: migrate' } });
});

describe('a command whose connection is lost', () => {
  test('runs again once it is known to have ended', async () => {
    expect(await runWithEndings(migrate, [lost(async () => true)])).toMatchObject({
      verdict: 'change',
      runs: 2,
      notices: [expect.stringContaining('again: command ended on molly with an unknown result (the cable was cut)')],
    });
  });

  test('gets no second copy, last resort or cleanup while it may still be running', async () => {
    const task = { waitPolicy: { timeoutMs: 60_000, lastResort: command(['force']) }, cleanUp: [command(['rm'])] };

    expect(await runWithEndings(migrate, [lost(async () => false)], task)).toMatchObject({
      runs: 1,
      failure: { message: 'command may still be running on molly (the cable was cut): migrate' },
    });
  });

  test('is stopped but not repeated if it is the user’s', async () => {
    const stop = vi.fn(async () => true);

    expect(await runWithEndings(userMigrate, [lost(stop)])).toMatchObject({
      runs: 1,
      failure: { message: 'command ended on molly with an unknown result (the cable was cut): migrate' },
    });
    expect(stop).toHaveBeenCalledOnce();
  });

  test('is stopped but not repeated if no step of the run starts its host, as in a live fence test', async () => {
    const run = vi.fn<Host['run']>(async (argv) => ({ argv, stdout: '', stderr: '', ...lost(async () => true) }));

    const { failure } = await runInGuest(async () => [migrate], { name: 'dom0', run }, { on: 'dom0' });

    expect(failure?.message).toMatch(/^command ended on dom0 with an unknown result/);
    expect(run).toHaveBeenCalledOnce();
  });

  test('is reported even after Ctrl-C', async () => {
    const controller = new AbortController();
    const run: Host['run'] = async (argv) => {
      controller.abort();
      return { argv, stdout: '', stderr: '', ...lost(async () => true) };
    };

    const { failure } = await runInGuest(async () => [migrate], { run }, {}, controller.signal);

    expect(failure?.message).toMatch(/^command may still be running on molly/);
  });
});

test('a user’s command is not repeated if the connection is lost before its success is recorded', async () => {
  const run = vi.fn<Host['run']>(async (argv) => ({ argv, stdout: '', stderr: '', ...succeeded }));
  const writeFile = () => Promise.reject(new UnreachableError('molly', 'no route'));

  const { failure } = await runInGuest(async () => [userMigrate, file('record', 0o600, '')], { run, writeFile });

  expect(failure?.message).toBe('cannot reach molly: no route');
  expect(run).toHaveBeenCalledOnce();
});
