import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { quoteArgv } from '../../src/model/quote.ts';
import { createTestEnvironment, runLabProcess, createTempDirectory } from './process.ts';

const clone = resolve('.');
const linkProgram = (cwd: string) => symlinkSync(join(clone, 'lab'), join(cwd, 'lab'));

/** Creates a project whose lab has never been started. */
function createProject(): string {
  const cwd = createTempDirectory();
  writeFileSync(join(cwd, 'lab.yaml'), 'name: called\nguests: {molly: {}}\n');
  return cwd;
}

test.each<[string, (cwd: string) => string, string?]>([
  ['lab', () => 'lab'],
  ['a symlink', (cwd) => (linkProgram(cwd), './lab')],
  ['another directory', (cwd) => (mkdirSync(join(cwd, 'tools')), linkProgram(join(cwd, 'tools')), 'tools/lab')],
  [
    'npx',
    (cwd) => (
      mkdirSync(join(cwd, 'node_modules/.bin'), { recursive: true }),
      linkProgram(join(cwd, 'node_modules/.bin')),
      'npx lab'
    ),
  ],
  ['node', (cwd) => quoteArgv(['node', relative(cwd, join(clone, 'dist/lab.js'))])],
])('hints use the name that lab was invoked by: %s', async (_, prepareInvocation) => {
  const cwd = createProject();
  const invocation = prepareInvocation(cwd);
  const run = await execa('sh', ['-c', `${invocation} ssh molly`], {
    cwd,
    env: createTestEnvironment(cwd),
    reject: false,
  });
  const [, hint] = /to create called, run: (.*) up$/m.exec(run.stderr) ?? [];
  // A shorter path to the same file is also acceptable.
  expect([
    invocation,
    invocation.replace(/'(.*)'$|\S+$/, (path, quoted?: string) => quoteArgv([resolve(cwd, quoted ?? path)])),
  ]).toContain(hint);
});

test('a long program path does not lengthen the help', async () => {
  const cwd = createTempDirectory();
  linkProgram(cwd);

  for (const args of [['--help'], ['up', '--help'], ['snapshot', 'save', '--help']]) {
    const [viaShortPath, viaLongPath] = await Promise.all([
      execa('./lab', args, { cwd }),
      execa(`${cwd}/lab`, args, { cwd: '/' }),
    ]);

    expect(viaLongPath.stdout).toBe(viaShortPath.stdout);
    expect(viaLongPath.stdout).toContain('Usage: lab ');
  }
});

test('commands suggested under sudo work for the invoking user and keep the same variables', async () => {
  const cwd = createTempDirectory();
  // Like sudo(8) by default, replace PATH and drop all other variables.
  const sudo = `#!/bin/sh
case $1 in --preserve-env=http_proxy) keep="http_proxy=$http_proxy"; shift ;; esac
exec env -i PATH=/usr/bin:/bin SUDO_COMMAND="$*" \${keep:+"$keep"} /usr/bin/"$@"
`;
  writeFileSync(join(cwd, 'sudo'), sudo, { mode: 0o755 });
  const env = {
    ...{ PATH: `${cwd}:${process.env.PATH}`, SUDO_COMMAND: `${clone}/lab up` },
    ...{ http_proxy: 'http://ada:secret@proxy:3128', LAB_DEBUG: join(cwd, 'debug log'), LAB_SOAK: '' },
  };
  const run = await runLabProcess(['up', '--host', 'simulated:world'], { cwd, ...env });
  expect(run.stdout).not.toContain('secret');
  const [, hint = ''] = /^Show status: +(.*)$/m.exec(run.stdout) ?? [];
  expect(hint).toMatch(/^sudo --preserve-env=http_proxy env XDG_STATE_HOME=.*'LAB_DEBUG=.*debug log'/);
  const hintRun = await execa('sh', ['-c', hint], { cwd, env });
  expect(hintRun.stdout).toContain('cluster: quorate');
});
