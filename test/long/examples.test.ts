import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { execa } from 'execa';
import { expect, test } from 'vitest';

/*
 * Runs each example as a user does: `lab test` in its directory, or `lab up` and then its try.sh. LAB_REAL_EXAMPLES names
 * others, or `all`.
 */

const all = readdirSync('examples').filter((name) => existsSync(`examples/${name}/lab.yaml`));
const { LAB_REAL_EXAMPLES: names = 'floating-address,pacemaker-cts' } = process.env;
const chosen = names === 'all' ? all : names.split(',');

function commandsOf(name: string): readonly string[] {
  // All tests of CTS together take too long. Stonithd fences a guest.
  if (name === 'pacemaker-cts') return ['./get-cts.sh', "CTS_OPTIONS='--choose Stonithd' lab test"];
  return existsSync(`examples/${name}/test`) ? ['lab test'] : ['lab up --yes', 'sh try.sh'];
}

test.each(chosen)('examples/%s', async (name) => {
  const scratch = mkdtempSync(join(tmpdir(), 'labtest-'));
  writeFileSync(join(scratch, 'lab'), `#!/bin/sh\nexec '${process.execPath}' '${resolve('dist/lab.js')}' "$@"\n`, {
    mode: 0o755,
  });
  const env = { PATH: `${scratch}:${process.env.PATH}`, XDG_STATE_HOME: join(scratch, 'state') };
  const run = (command: string) =>
    execa('sh', ['-c', command], { cwd: `examples/${name}`, env, all: true, reject: false, stdin: 'ignore' });
  try {
    for (const command of commandsOf(name)) {
      const { exitCode, all: output, durationMs } = await run(command);
      expect(exitCode, output?.slice(-4000)).toBe(0);
      process.stdout.write(`  ${name}: ${command}: ${(durationMs / 1000).toFixed(1)} s\n`);
    }
  } finally {
    await run('lab sandbox destroy');
    rmSync(scratch, { recursive: true });
  }
});
