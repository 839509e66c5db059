import { globSync, readFileSync } from 'node:fs';
import { inspect } from 'node:util';
import { describe, expect, test } from 'vitest';
import { LabError } from '../../src/model/errors.ts';
import {
  advise,
  formatHint,
  formatHints,
  joinHints,
  labCommand,
  labCommandWith,
  labRestart,
  labSsh,
  labUp,
  otherLabCommand,
  rootLabCommand,
  verbatim,
} from '../../src/model/hint.ts';

describe('a command', () => {
  const selection = { file: 'a b.yaml', host: 'local', hosts: 2 };
  const invocation = { selection, program: 'npx lab', rootProgram: 'sudo /bin/lab' };

  test.each([
    [labUp, "npx lab up --file 'a b.yaml' --host local --hosts 2"],
    [labCommand('sandbox', 'up'), "npx lab sandbox up --file 'a b.yaml' --host local"],
    [labCommand('snapshot', 'restore', 'up'), "npx lab snapshot restore up --file 'a b.yaml' --host local"],
    [labCommand('up', '--host', 'sandbox'), "npx lab up --host sandbox --file 'a b.yaml' --hosts 2"],
    [labSsh('a', 'ls', '--host', '$x'), "npx lab ssh a --file 'a b.yaml' --host local -- ls --host '$x'"],
    [labCommandWith({ file: undefined, name: 'b' }, 'down'), 'npx lab down --host local --name b'],
    [otherLabCommand('list'), 'npx lab list'],
    [rootLabCommand('status'), 'sudo /bin/lab status'],
  ])('%s is completed', (hint, expected) => {
    expect(formatHint(hint, invocation)).toBe(expected);
  });

  test('is completed in each link of a chain', () => {
    expect(formatHint(labRestart, { selection: { name: 'b' } })).toBe('lab down --name b && lab up --name b');
  });

  test.each([
    ['--host', ''],
    ['--name', ' --host ssh://dom0'],
    ['--hypervisor', ' --host ssh://dom0'],
  ])('with %s is not about the cookbook’s lab', (option, host) => {
    const cookbook = { selection: { cookbook: true, host: 'ssh://dom0' } };

    expect(formatHint(labCommand('up', option, 'x'), cookbook)).toBe(`lab up ${option} x${host}`);
  });

  test('is never looked for in text, which may be a program’s output', () => {
    expect(formatHint(advise('run: lab up; ', verbatim('lab down')), invocation)).toBe('run: lab up; lab down');
  });
});

test('an error with an empty list of hints has no line for them', () => {
  expect(new LabError('failed', joinHints([], '\n')).explain()).toBe('failed');
});

test('programs receive hints as strings', () => {
  const data = { problems: [{ fix: advise('run: ', labUp) }], bytes: new Uint8Array(1) };

  expect(formatHints(data, { selection: { name: 'b' } })).toEqual({
    ...data,
    problems: [{ fix: 'run: lab up --name b' }],
  });
});

test('a logged error shows its hint only as the text that can be redacted', () => {
  const error = Object.assign(new LabError('failed', verbatim('hunter2')), { hint: '(secret)' });

  expect(inspect(error)).not.toContain('hunter2');
});

test('no source file tells the user to run lab in plain text', () => {
  const files = globSync(['src/**/*.ts', 'recipes/**/*.ts']);
  const findPlainCommands = (file: string) =>
    readFileSync(file, 'utf8')
      .split('\n')
      .filter((line) => !/^\s*(\/?\*|\/\/)/.test(line) && /\b(run|running|use|try): (sudo )?lab\b/.test(line))
      .map((line) => `${file}: ${line.trim()}`);

  expect(files.length).toBeGreaterThan(500);
  expect(files.flatMap(findPlainCommands)).toEqual([]);
});
