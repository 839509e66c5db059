import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { toInlineScript } from '../../src/model/sh.ts';
import systemCalls from '../../src/hosts/namespaces/system-calls.pl';

const perl = (code: string) => execa('perl', ['-e', `${toInlineScript(systemCalls)}\n${code}`], { reject: false });

test('system call numbers match this CPU architecture', async () => {
  expect((await perl('system_call("exit_group", 7)')).exitCode).toBe(7);
});

test('a name missing from the table terminates the program', async () => {
  expect((await perl('system_call("fork"); print "went on"')).stderr).toBe('system-calls.pl does not define fork');
});

test('each program that makes system calls takes their numbers from the table', () => {
  const programs = readdirSync('src', { recursive: true, encoding: 'utf8' }).filter((path) => /\.(pl|py)$/.test(path));

  const callers = programs.filter((path) => {
    const code = readFileSync(join('src', path), 'utf8').replaceAll(/^\s*#.*/gm, '');
    return /\bsyscall\b/.test(code);
  });

  expect(callers).toEqual(['hosts/namespaces/system-calls.pl']);
});
