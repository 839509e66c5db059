import { readdirSync } from 'node:fs';
import { execa } from 'execa';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Subreaper } from '../../../src/experiment/check/agents/subreaper.ts';
import { sh } from '../../../src/model/sh.ts';
import { createTempDirectory } from '../../cli/process.ts';

describe('the subreaper', () => {
  async function startLocalSubreaper() {
    const subreaper = await Subreaper.start({ argv: (_, argv) => Promise.resolve(argv) }, 'local');
    onTestFinished(() => subreaper.close());
    const run = (script: string, timeoutMs = 60_000) => subreaper.call({ argv: sh(script), env: {}, timeoutMs });
    return { subreaper, run };
  }

  test('tracks a server that has dropped its session and environment, and kills it on exit', async () => {
    const { subreaper, run } = await startLocalSubreaper();
    await subreaper.spawnBystander();

    expect(await run('env -i setsid tail -f /dev/null & echo started; exit 7')).toMatchObject({
      code: 7,
      output: 'started\n',
    });

    const [server, ...others] = await subreaper.processes();
    expect(others).toEqual([]);
    await subreaper.close(60_000);
    const readState = async () => (await execa({ reject: false })`ps -o state= -p ${String(server?.pid)}`).stdout;
    await expect.poll(readState).toMatch(/^Z?$/);
  });

  test('cleans up on exit even if an undo script fails', async () => {
    const { subreaper } = await startLocalSubreaper();
    const directory = createTempDirectory();
    await subreaper.undoLater(`touch ${directory}/undone`);
    await subreaper.undoLater('false');
    const { output: pid } = await subreaper.call({ argv: sh('sleep 60 & printf $!'), env: {}, timeoutMs: 60_000 });

    await subreaper.close(60_000);

    expect(readdirSync(directory)).toEqual(['undone']);
    await expect.poll(async () => (await execa({ reject: false })`ps -o state= -p ${pid}`).stdout).toMatch(/^Z?$/);
  });

  test('kills a program that times out and reports a signal that it receives itself', async () => {
    const { run } = await startLocalSubreaper();

    expect(await run('sleep 600', 100)).not.toHaveProperty('code');
    expect(await run('kill -TERM $PPID; sleep 600')).toMatchObject({ signals: ['SIGTERM'] });
  });
});
