import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createRunningLabCopy, createTempDirectory } from './process.ts';
import { runOnTerminal } from './run-on-terminal.ts';

test.each(['stty rows 0 cols 0', 'stty cols 0', 'unset TERM', 'export TERM=', 'export TERM=dumb'])(
  'on a terminal after %s, each step has a line',
  async (setupCommand) => {
    const run = await runOnTerminal(
      ['up', '--only', '0', '--host', 'simulated:world'],
      createTempDirectory(),
      undefined,
      setupCommand,
    );
    expect(run).toMatchObject({
      code: 0,
      screen: expect.stringMatching(/changed +Reserve names, addresses and files/),
    });
  },
);

test('a run interrupted by Ctrl-C on a terminal can resume', async () => {
  const cwd = createTempDirectory();
  let typed = false;
  const interrupted = await runOnTerminal(['up', '--host', 'simulated:world'], cwd, (screen, write) => {
    if (typed || !screen.includes('Guest definitions')) return;
    typed = true;
    write('\x03');
  });
  expect(interrupted.code).toBe(130);
  expect((await runOnTerminal(['up', '--host', 'simulated:world'], cwd)).code).toBe(0);
});

test('a progress line appears while a slow host is being read, then disappears', async () => {
  const cwd = await createRunningLabCopy();
  writeFileSync(join(cwd, 'world/trouble.json'), '{ "answerMs": 1500 }');
  const screens = new Set<string>();
  const run = await runOnTerminal(['status', '--host', 'simulated:world'], cwd, (screen) => screens.add(screen.trim()));
  expect([...screens]).toContainEqual(expect.stringMatching(/^waiting for dom0 \(\d+ s\)$/));
  expect([...screens]).toContainEqual(expect.stringMatching(/^waiting for molly, frederick \(\d+ s\)$/));
  expect(run.screen).toMatch(/^lolcats on simulated/);
  expect(run.screen).not.toContain('waiting for');
});
