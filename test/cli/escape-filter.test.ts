import { execFile } from 'node:child_process';
import { resolve } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { installEscapeFilter, createColourStream, createRawStream, styleCodes } from '../../src/cli/terminal.ts';
import { createStyler } from '../../src/cli/reporters/format.ts';
import { createTestEnvironment, createTempDirectory } from './process.ts';
import { createTestTerminal } from './screen.ts';
import { wrapText } from '../../src/cli/wrap-text.ts';

/* Untrusted output from guests and hosts on a terminal. */

beforeEach(() => vi.stubEnv('TERM', 'xterm').stubEnv('NO_COLOR', undefined));
afterEach(() => vi.unstubAllEnvs());

/** Creates a filtered terminal that already shows one genuine line from lab. */
function createFilteredTerminal() {
  const { stream, text } = createTestTerminal(80, 24);
  installEscapeFilter(stream);
  stream.write('fencing: none\n');
  return { stream, text };
}

test.each([
  ['overwrites the previous line', '\x1b[1A\rfencing: works'],
  ['overwrites the previous line with C1 codes', '\x9b1A\rfencing: works'],
  ['clears the screen', '\x1b[2J\x1b[H'],
  ['resets the terminal', '\x1bc'],
])("a guest that %s cannot alter lab's output", async (_, guestOutput) => {
  for (const wrap of [(stream: NodeJS.WriteStream) => stream, createColourStream]) {
    const { stream, text } = createFilteredTerminal();
    wrap(stream).write(`${guestOutput}\n`);
    expect(await text()).toMatch(/^fencing: none\n\\u00/);
  }
});

test('a guest cannot reverse the text direction, and JSON that quotes it stays valid', async () => {
  const { stream, text } = createFilteredTerminal();
  const guestOutput = 'a\u202eb\x9bc\x1bd';
  stream.write(JSON.stringify(guestOutput));
  const [, json = ''] = (await text()).split('\n');
  expect(json).toBe(String.raw`"a\u202eb\u009bc\u001bd"`);
  expect(JSON.parse(json)).toBe(guestOutput);
});

test("lab's own colours and cursor movements pass through", () => {
  const { stream } = createFilteredTerminal();
  const write = vi.spyOn(stream, 'write');
  const styled = createStyler(true)(['red', 'bold'], 'FAILED');
  createColourStream(stream).write(styled);
  createRawStream(stream).write('\x1b[K');
  expect(write.mock.calls.map(([bytes]) => String(bytes))).toEqual([styled, '\x1b[K']);
});

test('every stream redacts secrets, and keeps the colour code after one', () => {
  const { stream } = createFilteredTerminal();
  const write = vi.spyOn(stream, 'write');
  const paint = createStyler(true);

  createColourStream(stream).write(paint('red', '+  password: correct horse'));
  createRawStream(stream).write('<fencedevice name="a" passwd="horse"/>');

  expect(write.mock.calls.map(([bytes]) => String(bytes))).toEqual([
    paint('red', '+  password: (secret)'),
    '<fencedevice name="a" passwd="(secret)"/>',
  ]);
});

test('a line break between a secret and its option does not reveal it', async () => {
  const { stream, text } = createFilteredTerminal();

  for (let width = 8; width < 30; width += 3)
    stream.write(`${wrapText('sshpass -p ZZZZZZZZ ssh', width, { hard: true })} `);

  expect(await text()).not.toContain('Z');
});

test.each([
  ['error message', ['status', '--file', '\x1b[2J']],
  ['usage error', ['\x1b[2J']],
])("the CLI's %s is sanitised", async (_, args) => {
  const cwd = createTempDirectory();
  const output = await new Promise<string>((done) => {
    const program = [resolve('dist/lab.js'), ...args];
    execFile(process.execPath, program, { cwd, env: createTestEnvironment(cwd) }, (_error, stdout, stderr) =>
      done(stdout + stderr),
    );
  });
  expect(output).toContain(String.raw`\u001b[2J`);
  expect(output).not.toContain('\x1b');
});

test("the cursor stream writes bytes and reports its terminal's size", () => {
  const { stream } = createTestTerminal(80, 24);
  const chunks: unknown[] = [];
  stream.write = (chunk: unknown) => chunks.push(chunk) > 0;

  const screen = createRawStream(stream);
  screen.write('\x1b[K');

  expect(chunks).toEqual([Buffer.from('\x1b[K')]);
  expect([screen.columns, screen.rows]).toEqual([80, 24]);
});

test.for(Object.entries(styleCodes))('the filter knows the code of the style %s', ([style, code]) => {
  expect(createStyler(true)(style as keyof typeof styleCodes, 'text')).toContain(`\x1b[${code}mtext`);
});
