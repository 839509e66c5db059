import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { loadScriptText } from '../../tools/script-imports.ts';

const scripts = ['src', 'test'].flatMap((directory) =>
  readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.pl'))
    .map((path) => join(directory, path)),
);

test.each(scripts)('%s compiles with strict and warnings once its includes are inlined', async (path) => {
  const { stderr } = await execa('perl', ['-c'], { input: loadScriptText(path), env: { LC_ALL: 'C' }, reject: false });

  expect(readFileSync(path, 'utf8')).toContain('\nuse strict;\nuse warnings;\n');
  expect(stderr).toBe('- syntax OK');
});
