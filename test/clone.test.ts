import { appendFileSync, cpSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { createTempDirectory } from './cli/process.ts';

/** Copies this clone and its build, without git. All files have new timestamps. */
function copyBuiltClone(): string {
  const clone = createTempDirectory();
  const names = ['lab', 'package.json', 'package-lock.json', 'tsdown.config.ts', 'tools', 'dist', 'src', 'recipes'];
  for (const name of [...names, 'src/places/simulator']) cpSync(name, join(clone, name), { recursive: true });
  return clone;
}

test("./lab reports a stale build only if a source file's content has changed", async () => {
  const clone = copyBuiltClone();
  const version = () => execa(join(clone, 'lab'), ['--version']);
  expect(await version()).toMatchObject({ stderr: '' });

  appendFileSync(join(clone, 'src/cli/options.ts'), '// git pull\n');

  expect((await version()).stderr).toBe(`lab: this build is out of date
  src/cli/options.ts has changed
  to rebuild, run this as the checkout's owner:
    cd ${clone} && npm ci && npm run build`);

  rmSync(join(clone, 'package-lock.json'));

  expect((await version()).stderr).toContain('package-lock.json has changed');
});

test('npm ci installs the build tools even with NODE_ENV=production', async () => {
  const { stdout } = await execa('npm', ['config', 'get', 'include'], { env: { NODE_ENV: 'production' } });
  expect(stdout).toBe('dev');
});

test('git checks out text files with LF line endings even with core.autocrlf=true', () => {
  expect(readFileSync('.gitattributes', 'utf8')).toMatch(/^\* text=auto eol=lf$/m);
});
