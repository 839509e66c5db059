import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createRunningLabCopy, createTempDirectory } from './process.ts';
import { runOnTerminal } from './run-on-terminal.ts';

test.each([':', 'exec > log'])('after `%s`, destroy prompts and defaults to no', async (setupCommand) => {
  const cwd = await createRunningLabCopy();
  let typed = false;
  const pressEnter = (screen: string, write: (keys: string) => void) => {
    if (typed || !screen.includes('This cannot be undone')) return;
    typed = true;
    write('\r');
  };
  const declined = await runOnTerminal(['destroy', '--host', 'simulated:world'], cwd, pressEnter, setupCommand);
  expect(declined.code).toBe(0);
  expect(declined.screen).toContain('/guests/molly.img');
  expect((await runOnTerminal(['status', '--host', 'simulated:world'], cwd)).screen).toMatch(
    /molly +192\.168\.77\.11 +running/,
  );
});

test('Ctrl-C at a prompt exits with 130 and no stack trace', async () => {
  const args = ['fence-test', '--real', 'molly', '--host', 'simulated:world'];
  let typed = false;
  const { code, screen } = await runOnTerminal(args, createTempDirectory(), (output, write) => {
    if (typed || !output.includes('(y/N)')) return;
    typed = true;
    write('\x03');
  });
  expect(code).toBe(130);
  expect(screen.trimEnd()).toMatch(/\nlab: interrupted$/);
});

test('a prompt still takes its answer after Ctrl-Z and fg', async () => {
  const cwd = await createRunningLabCopy();
  const replies = [
    { after: '(y/N)', keys: '\x1a' },
    { after: 'resuming', keys: 'y' },
    { after: '(y/N) y', keys: '\r' },
  ];
  const reply = (screen: string, write: (keys: string) => void) => {
    if (replies[0] && screen.includes(replies[0].after)) write(replies.shift()?.keys ?? '');
  };
  const runAsJob = 'set -m; "$@"; echo resuming; fg; exit';

  const { code, screen } = await runOnTerminal(['destroy', '--host', 'simulated:world'], cwd, reply, runAsJob);

  expect(code, screen).toBe(0);
  expect(existsSync(join(cwd, 'world/dom0/guests/molly.img'))).toBe(false);
});
