import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Linter, type Rule } from 'eslint';
import { execa } from 'execa';
import { describe, expect, test } from 'vitest';
import { command, sayChange } from '../src/model/change.ts';
import { sh } from '../src/model/sh.ts';
// @ts-expect-error: ESLint loads this file, so it is JavaScript without types
import { noProgramInString } from '../tools/no-program-in-string.js';
import { importedText } from '../tools/script-imports.ts';
import { scratch } from './cli/process.ts';

/** Writes a file into a new directory. @returns its path */
function written(name: string, text: string): string {
  const path = join(scratch(), name);
  writeFileSync(path, text);
  return path;
}

describe('an imported script', () => {
  test('has its name and the code of included files, but no comments', () => {
    const directory = scratch();
    mkdirSync(join(directory, 'below'));
    writeFileSync(join(directory, 'greet.sh'), '#!/bin/sh\n# Greets.\ngreet() { echo "#$1"; }\n');
    writeFileSync(join(directory, 'below/main.sh'), '#!/bin/sh\n# Usage\n. ../greet.sh\n\n  # Why\ngreet "$1"\n');

    const text = importedText(join(directory, 'below/main.sh'));

    expect(text).toBe('#!/bin/sh\n# main.sh\ngreet() { echo "#$1"; }\ngreet "$1"\n');
  });

  test('must begin with its interpreter', () => {
    expect(() => importedText(written('bare.sh', 'true\n'))).toThrow('must begin with a line such as #!/bin/sh');
  });

  test('gets its arguments unchanged', async () => {
    const script = importedText(written('print.sh', '#!/bin/sh\nprintf "<%s>" "$@"\n'));
    const [program, ...args] = sh(script, 'a b', '', '$(false)');

    expect((await execa(program, args)).stdout).toBe('<a b><><$(false)>');
  });

  test('appears in messages by its name, with its arguments', () => {
    const script = importedText(written('start.sh', '#!/bin/sh\ntrue\ntrue\n'));

    expect(sayChange(command(['setsid', ...sh(script, 'molly')]))).toBe('setsid start.sh molly');
  });
});

test('the build contains each script in src/ and recipes/', () => {
  const paths = ['src', 'recipes'].flatMap((top) =>
    readdirSync(top, { recursive: true, encoding: 'utf8' }).map((path) => join(top, path)),
  );
  const sources = readFileSync('dist/sources.json', 'utf8');

  const unused = paths.filter((path) => /\.(sh|pl|py)$/.test(path) && !sources.includes(`"${path}"`));

  expect(unused).toEqual([]);
});

describe('the lint', () => {
  const complaints = (code: string) =>
    new Linter().verify(code, {
      plugins: { lab: { rules: { rule: noProgramInString as Rule.RuleModule } } },
      rules: { 'lab/rule': 'error' },
    });

  test.each([
    'const sh = `mkdir "$1"\ncd "$1"`',
    'const sh = `set -e\nrm ${path}`',
    "const sh = '#!/bin/sh\\nexit 101\\n'",
    'const perl = `my ($pipe) = @ARGV;\nexit`',
    'const python = `import os\nos.sync()`',
  ])('refuses %j', (code) => {
    expect(complaints(code)).toMatchObject([{ messageId: 'found' }]);
  });

  test.each([
    'const line = `mkdir "$1" && cd "$1"\n`',
    'const xml = `<name>\n${name}</name>`',
    'const unit = `[Service]\nExecStop=kill $MAINPID`',
  ])('allows %j', (code) => {
    expect(complaints(code)).toEqual([]);
  });
});

describe('check-scripts.sh', () => {
  test.each([
    ['wrong.sh', '#!/bin/sh\nrm $1\n', 'SC2086'],
    ['agent', '#!/bin/bash\nrm $1\n', 'SC2086'],
    ['wrong.pl', '#!/usr/bin/perl\nif (1 {\n', 'syntax error'],
    ['wrong.py', '#!/usr/bin/env python3\nif True\n', 'SyntaxError'],
    ['long.sh', `#!/bin/sh\n${'#'.repeat(121)}\n`, 'long.sh:2: longer than 120 columns'],
    ['long.py', `#!/usr/bin/env python3\n${'#'.repeat(121)}\n`, 'long.py:2: longer than 120 columns'],
  ])('finds the mistake in %s', { tags: 'system' }, async (name, text, says) => {
    const ran = await execa('bash', ['tools/check-scripts.sh', written(name, text)], { reject: false, all: true });

    expect(ran.all).toContain(says);
    expect(ran.exitCode).toBe(1);
  });

  test('says how to install shellcheck', async () => {
    const ran = await execa('/bin/bash', ['tools/check-scripts.sh'], { reject: false, env: { PATH: scratch() } });

    expect(ran.stderr).toContain('sudo apt-get install shellcheck');
    expect(ran.exitCode).toBe(1);
  });
});
