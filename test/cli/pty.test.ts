import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { spawn } from '@lydell/node-pty';
import xterm from '@xterm/headless';
import { expect, test } from 'vitest';
import { environmentIn, labThatIsUp, scratch } from './process.ts';

/**
 * Runs lab in a real pseudo terminal, and tells what its screen shows in the end.
 * @param before a shell command that runs first in the terminal
 */
async function onTerminal(
  args: readonly string[],
  cwd: string,
  type?: (screen: string, write: (keys: string) => void) => void,
  before = ':',
) {
  const { CI: _, ...environment } = environmentIn(cwd);
  const terminal = new xterm.Terminal({ cols: 100, rows: 40, allowProposedApi: true });
  const child = spawn('sh', ['-c', `${before}; exec "$@"`, 'sh', process.execPath, resolve('dist/lab.js'), ...args], {
    cols: 100,
    rows: 40,
    cwd,
    env: { ...environment, TERM: 'xterm-256color' },
  });
  const screen = () =>
    Array.from({ length: terminal.buffer.active.length }, (_, row) =>
      terminal.buffer.active.getLine(row)?.translateToString(true),
    ).join('\n');
  child.onData((data) => terminal.write(data, () => type?.(screen(), (keys) => child.write(keys))));
  const code = await new Promise<number>((done) => child.onExit(({ exitCode }) => done(exitCode)));
  await new Promise<void>((done) => terminal.write('', done));
  return { code, screen: screen() };
}

test.each(['stty rows 0 cols 0', 'stty cols 0', 'unset TERM', 'export TERM=', 'export TERM=dumb'])(
  'on a terminal after %s, each step has a line',
  { tags: 'slow' },
  async (before) => {
    const run = await onTerminal(['up', '--only', '0', '--host', 'simulated:world'], scratch(), undefined, before);
    expect(run).toMatchObject({
      code: 0,
      screen: expect.stringMatching(/changed +Reserve names, addresses and files/),
    });
  },
);

test('Ctrl-C on a terminal leaves a lab that goes on', { tags: 'slow' }, async () => {
  const cwd = scratch();
  let typed = false;
  const cut = await onTerminal(['up', '--host', 'simulated:world'], cwd, (screen, write) => {
    if (typed || !screen.includes('The guests')) return;
    typed = true;
    write('\x03');
  });
  expect(cut.code).toBe(130);
  expect((await onTerminal(['up', '--host', 'simulated:world'], cwd)).code).toBe(0);
});

test.each([':', 'exec > log'])('after `%s`, destroy asks, and no is the default', async (before) => {
  const cwd = await labThatIsUp();
  let typed = false;
  const pressEnter = (screen: string, write: (keys: string) => void) => {
    if (typed || !screen.includes('Lose all of that')) return;
    typed = true;
    write('\r');
  };
  const asked = await onTerminal(['destroy', '--host', 'simulated:world'], cwd, pressEnter, before);
  expect(asked.code).toBe(0);
  expect(asked.screen).toContain('/guests/molly.img');
  expect((await onTerminal(['status', '--host', 'simulated:world'], cwd)).screen).toMatch(
    /molly +192\.168\.77\.11 +running/,
  );
});

test('while a slow host is read, a line says so, and vanishes', { tags: 'slow' }, async () => {
  const cwd = await labThatIsUp();
  writeFileSync(join(cwd, 'world/trouble.json'), '{ "answerMs": 1500 }');
  const seen = new Set<string>();
  const run = await onTerminal(['status', '--host', 'simulated:world'], cwd, (screen) => seen.add(screen.trim()));
  expect([...seen]).toContainEqual(expect.stringMatching(/^reading dom0 … \d s$/));
  expect([...seen]).toContainEqual(expect.stringMatching(/^reading molly, frederick … \d s$/));
  expect(run.screen).toMatch(/^lolcats on simulated/);
  expect(run.screen).not.toContain('reading');
});

test('Ctrl-C at a question ends lab with 130, and without a stack trace', async () => {
  const args = ['fence-test', '--real', 'molly', '--host', 'simulated:world'];
  let typed = false;
  const { code, screen } = await onTerminal(args, scratch(), (shown, write) => {
    if (typed || !shown.includes('(y/N)')) return;
    typed = true;
    write('\x03');
  });
  expect(code).toBe(130);
  expect(screen.trimEnd()).toMatch(/\nlab: interrupted$/);
});
