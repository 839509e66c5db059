import { randomUUID } from 'node:crypto';
import { describe, test } from 'vitest';
import { localChannel } from '../../src/hosts/channel.ts';
import { ShellHost } from '../../src/hosts/shell-host.ts';
import { isRunning } from '../processes.ts';

describe.concurrent.each([
  ['its own process', false],
  ['a pooled shell', true],
])('a command that times out in %s', (_, leavesNoProcess) => {
  async function run(script: string) {
    const host = new ShellHost('local', () => Promise.resolve(localChannel));
    return host.run(['sh', '-c', script], { timeoutMs: 3000, leavesNoProcess }).finally(() => host.close());
  }

  test('is killed even if it ignores SIGTERM, and keeps its output', async ({ expect }) => {
    const marker = randomUUID();

    const result = await run(`trap '' TERM; echo starting; echo no quorum >&2; sleep 600; : ${marker}`);

    expect(result).toMatchObject({ code: 124, timedOut: true, stdout: 'starting\n', stderr: 'no quorum\n' });
    await expect.poll(() => isRunning(marker), { timeout: 30_000 }).toBe(false);
  });

  test('returns even if a daemon holds its output open', async ({ expect }) => {
    const result = await run('setsid sleep 600 & echo $!; wait');

    expect(result).toMatchObject({ timedOut: true, stdout: expect.stringMatching(/^\d+\n$/) });
    process.kill(Number(result.stdout));
  });
});
