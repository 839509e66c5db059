import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startClientRunner } from '../../../src/experiment/programs/client-runner.ts';
import { InterruptedError } from '../../../src/model/errors.ts';
import { createTempDirectory } from '../../cli/process.ts';

async function start(signal?: AbortSignal, more = {}) {
  const env = { ...process.env, OWN: 'own' };
  const runner = await startClientRunner({ env, wrap: (argv) => ['env', 'WRAPPED=wrapped', ...argv], ...more }, signal);
  onTestFinished(runner.close);
  return (script: string, timeoutMs = 30_000) =>
    runner.run({ argv: ['sh', '-c', script], env: { REQUEST: 'request' }, timeoutMs });
}

test('programs run side by side in the wrapped environment, and each gets its own result', async () => {
  const run = await start();

  const results = await Promise.all([run('sleep 20', 200), run('echo $OWN $WRAPPED $REQUEST'), run('echo no; exit 3')]);

  expect(results).toMatchObject([
    { failure: expect.stringContaining('timed out') },
    { stdout: 'own wrapped request\n' },
    { failure: 'exit code 3', lastLine: 'no' },
  ]);
});

test('Ctrl-C kills a running program, which is not reported as a failed request', async () => {
  const interrupt = new AbortController();
  const path = join(createTempDirectory(), 'pid');
  const running = (await start(interrupt.signal))(`echo $$ > ${path}.new; mv ${path}.new ${path}; exec sleep 60`);
  await expect.poll(() => existsSync(path), { timeout: 20_000 }).toBe(true);

  interrupt.abort();

  await expect(running).rejects.toThrow(InterruptedError);
  expect(existsSync(`/proc/${Number(readFileSync(path, 'utf8'))}`)).toBe(false);
});

test('the death of the runner is an error, not an outage', async () => {
  const run = await start();

  await expect(run('kill -KILL $PPID')).rejects.toThrow('the process that runs the clients has ended');
  await expect(run('true')).rejects.toThrow('the process that runs the clients has ended');
});

test('an environment that cannot be entered is reported with its reason', async () => {
  const wrap = () => ['sh', '-c', 'echo no such namespace >&2; exit 1'];

  await expect(start(undefined, { wrap })).rejects.toThrow('no such namespace');
});
