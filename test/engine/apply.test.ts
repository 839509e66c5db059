import { setImmediate } from 'node:timers/promises';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { type InjectedInterruption, applyChange, parseInterruption } from '../../src/engine/apply.ts';
import { type BasicChange, command, file, wait } from '../../src/model/change.ts';
import type { CommandOptions, Host, CommandOutcome } from '../../src/model/host.ts';

/** Creates a host whose commands return `results` in order. Any later commands succeed. */
function createFakeHost(...results: Partial<CommandOutcome>[]) {
  const runs: (CommandOptions | undefined)[] = [];
  const run: Host['run'] = async (argv, options) => {
    runs.push(options);
    return { argv, ending: 'exited', code: 0, stdout: '', stderr: '', ...results.shift() } as CommandOutcome;
  };
  return { host: { name: 'dom0', run } as Host, runs };
}

const ignoreProgress = () => {};

describe('a command', () => {
  test.each([
    [undefined, 1, 600_000],
    [5000, 3, 15_000],
  ])(
    'with timeout %s receives its input, and at timeout scale %i is allowed %i ms',
    async (commandTimeoutMs, timeoutScale, timeoutMs) => {
      const { host, runs } = createFakeHost();

      await applyChange(command(['tee'], { input: 'text', timeoutMs: commandTimeoutMs }), host, ignoreProgress, {
        timeoutScale,
      });

      expect(runs).toEqual([{ input: 'text', timeoutMs }]);
    },
  );

  test.each([
    ['start', 1, 120_000],
    ['start', 8, 360_000],
    ['restart', 1, 240_000],
    ['stop', 8, 4_800_000],
  ])('such as systemctl %s, at timeout scale %i, is allowed %i ms', async (verb, scale, timeoutMs) => {
    const { host, runs } = createFakeHost();

    await applyChange(command(['systemctl', verb, 'corosync']), host, ignoreProgress, { timeoutScale: scale });

    expect(runs).toEqual([{ timeoutMs }]);
  });

  test.each([
    [{ ending: 'exited', code: 255 }, 'CommandFailedError', 'command failed on dom0 with exit code 255: sleep'],
    [{ ending: 'timed-out', timeoutMs: 5000 }, 'CommandTimeoutError', 'command timed out on dom0 after 5 s: sleep'],
    [{ ending: 'signalled', signal: 'SIGKILL' }, 'CommandKilledError', 'command was killed on dom0 by SIGKILL: sleep'],
    [{ ending: 'lost', reason: 'why' }, 'CommandLostError', 'command may still be running on dom0 (why): sleep'],
    [{ ending: 'cancelled' }, 'InterruptedError', 'interrupted'],
  ] as const)('that ends as %j is reported as such and not repeated', async (ending, name, message) => {
    const { host, runs } = createFakeHost(ending);

    const applying = applyChange(command(['sleep'], { retryAfterTimeout: true }), host, ignoreProgress);

    await expect(applying).rejects.toMatchObject({ name, message });
    expect(runs).toHaveLength(1);
  });

  test('that fails shows its stdout if it has no stderr, and can explain its failure', async () => {
    const change = command(['xm'], { explain: ({ code }) => `${code} means no memory` });

    const applying = applyChange(change, createFakeHost({ code: 3, stdout: 'Error: 12' }).host, ignoreProgress);

    await expect(applying).rejects.toMatchObject({ stderr: 'Error: 12', hint: '3 means no memory' });
  });
});

describe('LAB_INTERRUPT', () => {
  test.each(['fail', 'kill-before', 'kill-during', 'kill-after'])('accepts %s', (how) => {
    expect(parseInterruption(`${how}:120`)).toEqual({ how, at: 120 });
  });

  test.each(['fail', 'fail:0', 'fail:1x', ' fail:1', 'burn:1'])('rejects %j and lists the valid values', (text) => {
    expect(() => parseInterruption(text)).toThrow(
      `LAB_INTERRUPT: invalid value "${text}": use the format MODE:N, ` +
        'where N is a positive integer and MODE is one of fail, kill-before, kill-after, kill-during',
    );
  });

  /**
   * Applies a change of the given kind.
   * @returns what happened until lab was killed or the change finished
   */
  async function traceChange(
    kind: 'file' | 'command' | 'act' | 'wait',
    how?: InjectedInterruption['how'],
  ): Promise<string> {
    const trace: string[] = [];
    const kill = vi.spyOn(process, 'kill').mockImplementation((pid, signal) => {
      trace.push(pid === process.pid && signal === 'SIGKILL' ? 'killed' : 'another signal');
      return true;
    });
    onTestFinished(() => kill.mockRestore());
    const work = async (midway?: () => void) => {
      trace.push('begun');
      await setImmediate();
      midway?.();
      trace.push('ended');
      return { argv: ['true'], ending: 'exited', code: 0, stdout: '', stderr: '' } as const;
    };
    const host: Pick<Host, 'name' | 'run' | 'writeFile'> = {
      name: 'dom0',
      run: (_argv, options) => work(options?.midway),
      writeFile: async (_path, _bytes, _mode, midway) => {
        await work(midway);
      },
    };
    const changes: Record<typeof kind, BasicChange> = {
      file: file('/etc/hosts', 0o644, ''),
      command: command(['true']),
      act: {
        is: 'act',
        message: 'act',
        act: async () => {
          await work();
        },
      },
      wait: wait('molly has not booted'),
    };
    await applyChange(changes[kind], host as Host, ignoreProgress, { interruption: how && { how, at: 7 } });
    return trace.join(', ').replace(/killed.*/, 'killed');
  }

  describe.each(['file', 'command', 'act'] as const)('during a change of kind %s', (kind) => {
    test.each([
      [undefined, 'begun, ended'],
      ['kill-before', 'killed'],
      ['kill-during', 'begun, killed'],
      ['kill-after', 'begun, ended, killed'],
    ] as const)('%s: %s', async (how, expectedTrace) => {
      expect(await traceChange(kind, how)).toBe(expectedTrace);
    });
  });

  test('identifies the change that it causes to fail', async () => {
    await expect(traceChange('file', 'fail')).rejects.toThrow(
      'LAB_INTERRUPT: injected a failure at change 7 (write /etc/hosts) on dom0',
    );
  });

  test('does not affect a wait', async () => {
    expect(await traceChange('wait', 'kill-before')).toBe('');
  });
});
