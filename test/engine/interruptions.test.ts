import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import { Journal } from '../../src/engine/journal.ts';
import { createStepReaders } from '../../src/engine/readers.ts';
import { pollUntilUpToDate } from '../../src/engine/waits.ts';
import { withAbortableHosts } from '../../src/util/abortable-hosts.ts';
import { $, wait } from '../../src/model/change.ts';
import { FileReadError, InterruptedError, UnreachableError } from '../../src/model/errors.ts';
import type { Host, CommandResult } from '../../src/model/host.ts';
import type { Step, Task } from '../../src/model/step.ts';
import { pollIgnoringFailures } from '../../src/util/poll.ts';
import { runToExit } from '../../src/util/run-or-throw.ts';
import { ensureServiceState } from '../../src/steps/service.ts';
import { useVirtualClock } from './virtual-clock.ts';

const directory = mkdtempSync(join(tmpdir(), 'lab-interruptions-'));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

const stepPlacement = { id: '1.x', title: 'X', on: 'dom0', after: [] };
const step: Step<Task> = { ...stepPlacement, plan: async () => [] };

/** Creates a host with a canned result for each command line. */
function createFakeHost(responses: Record<string, () => Partial<CommandResult>>): Host {
  const read: Host['read'] = async (argv) => ({
    argv,
    code: 0,
    stdout: '',
    stderr: '',
    ...responses[argv.join(' ')]?.(),
  });
  return { name: 'dom0', read, run: read } as Host;
}

const createReaders = (host: Host) => createStepReaders(step, { hosts: { host: () => host }, gate: async () => {} });

/** Waits as the engine does after applying a step's changes, using the given check. */
function runWait(
  plan: Step<Task>['plan'],
  onProgress: (text: string, timeoutMs?: number) => void,
  overrides: { timeoutMs?: number; signal?: AbortSignal } = {},
) {
  const { timeoutMs = 300, ...options } = overrides;
  const readContext = {
    hosts: { host: () => createFakeHost({}) },
    gate: async () => {},
    evidenceStore: { evidence: async () => undefined },
  };
  const run = { timeoutScale: async () => 1, pause: 1, ...options, readContext, providers: new Map() };
  return pollUntilUpToDate(
    run,
    { ...stepPlacement, plan, waitPolicy: { timeoutMs, hint: 'look' } },
    onProgress,
    async () => {},
  );
}

test('a wait tolerates a lost connection until its timeout', async () => {
  const clock = useVirtualClock();
  const onProgress = vi.fn();
  let readCount = 0;
  const throwUnreachable = async () => {
    throw new UnreachableError('dom0', 'broken pipe');
  };
  await runWait(async () => (++readCount < 3 ? throwUnreachable() : []), onProgress, { timeoutMs: 60_000 });
  expect(onProgress.mock.calls).toEqual([
    ['', 60_000],
    ['', 60_000],
  ]);
  const startedAt = clock.now;
  await expect(runWait(throwUnreachable, () => {})).rejects.toThrow('cannot reach dom0');
  expect(clock.now - startedAt).toBeGreaterThanOrEqual(300);
});

test('an unreadable file is reported immediately, even during a wait', async () => {
  const error = new FileReadError('dom0', '/etc/shadow', 'Permission denied');
  const onProgress = vi.fn();
  const plan = async () => {
    throw error;
  };
  await expect(runWait(plan, onProgress, { timeoutMs: 60_000 })).rejects.toThrow(error);
  expect(onProgress).not.toHaveBeenCalled();
});

test('an aborted verification stops at its next request and still cleans up', async () => {
  const controller = new AbortController();
  const commands: string[] = [];
  const host = {
    name: 'dom0',
    run: async (argv: readonly string[]) => commands.push(argv.join(' ')),
  } as unknown as Host;
  const on = withAbortableHosts(() => host, controller.signal);
  const verification = async () => {
    await on('dom0').run(['isolate', 'on']);
    try {
      controller.abort(new InterruptedError('broken off'));
      // Poll as verifications do, ignoring failed reads.
      await pollIgnoringFailures(async () => {
        await on('dom0').run(['look']);
      }, 60_000);
    } finally {
      await on('dom0').run(['isolate', 'off']);
    }
  };
  await expect(verification()).rejects.toThrow('broken off');
  expect(commands).toEqual(['isolate on', 'isolate off']);
});

test.each(['run', 'read'] as const)('a verification that is aborted during a %s can still clean up', async (method) => {
  const controller = new AbortController();
  const host = {
    async [method]([program]: readonly string[]) {
      if (program === 'clean-up') return 'cleaned up';
      controller.abort(new InterruptedError('interrupted'));
      // This is what the real host does when it is cancelled.
      if (method === 'read') throw new UnreachableError('dom0', 'lab closed the connection');
      return { ending: 'cancelled' };
    },
  } as unknown as Host;
  const on = withAbortableHosts(() => host, controller.signal);

  const aborted = method === 'run' ? runToExit(on('dom0'), ['wait']) : on('dom0').read(['wait']);

  await expect(aborted).rejects.toThrow(InterruptedError);
  expect(await on('dom0')[method](['clean-up'])).toBe('cleaned up');
});

test('an aborted run abandons its waits', async () => {
  const controller = new AbortController();
  const plan = async () => [wait('molly has not booted')];
  const waiting = runWait(plan, () => controller.abort(new Error('Ctrl-C')), {
    timeoutMs: 60_000,
    signal: controller.signal,
  });
  await expect(waiting).rejects.toThrow('Ctrl-C');
});

test('a clock jump does not affect the length of a wait', async () => {
  const clock = vi.spyOn(Date, 'now');
  let readCount = 0;
  clock.mockImplementation(() => 1e12 + 1e9 * readCount);
  const found = pollIgnoringFailures(async () => (++readCount === 3 ? 'there' : undefined), 60_000);
  expect(await found).toBe('there');
  clock.mockRestore();
});

const systemctl =
  'systemctl show -p ActiveState -p LoadState -p UnitFileState ' +
  '-p NeedDaemonReload -p ExecMainStartTimestamp --timestamp=us+utc fence_virtd';

/** Plans a service step for a file modified at this Unix time (in seconds), with the clock at `now`. */
async function planService(modified: number, now: string) {
  const started = 'Mon 2026-11-23 02:43:33.500000 UTC';
  const host = createFakeHost({
    [systemctl]: () => ({
      stdout: `ActiveState=active\nUnitFileState=enabled\nNeedDaemonReload=no\nExecMainStartTimestamp=${started}\n`,
    }),
    'date +%s': () => ({ stdout: `${now}\n` }),
  });
  const stat = async () => ({ kind: 'file', size: 1, allocated: 1, mode: 0o600, modified }) as const;
  const changes = await ensureServiceState(stepPlacement, $`systemctl start fence_virtd`, ['/etc/x']).plan(
    createReaders({ ...host, stat }),
  );
  return changes.map((change) => (change.is === 'command' ? change.argv.join(' ') : change.is));
}

const start = Date.UTC(2026, 10, 23, 2, 43, 33, 500) / 1000;
test('a file written after a daemon started counts as not loaded, even within the same second', async () => {
  expect(await planService(start - 0.2, String(start + 9))).toEqual([]);
  expect(await planService(start + 0.2, String(start + 9))).toEqual(['systemctl restart fence_virtd']);
});

test('a file dated in the future after a clock rollback does not count as newer than every start', async () => {
  expect(await planService(start + 9000, String(Math.floor(start) + 9))).toEqual([
    'touch -c /etc/x',
    'systemctl restart fence_virtd',
  ]);
});

test('a journal keeps the last run and the latest evidence for each verification', async () => {
  const path = join(directory, 'journal.jsonl');
  for (const message of ['run 1', 'run 2']) {
    const journal = new Journal(path);
    await journal.begin('lab up');
    await journal.add({ is: 'evidence', id: '8.a', basis: 'b', evidence: { passed: true, message, transcript: [] } });
    await journal.add({ is: 'started', id: '4.x' });
    expect(await journal.findUnfinishedRun()).toBeUndefined();
  }
  expect(readFileSync(path, 'utf8').trim().split('\n')).toHaveLength(4);
  const reopened = new Journal(path);
  expect((await reopened.evidence('8.a', 'b'))?.message).toBe('run 2');
  expect(await reopened.findUnfinishedRun()).toMatchObject({ command: 'lab up', ids: ['4.x'] });
});
