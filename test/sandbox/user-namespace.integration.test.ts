import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { inUserNamespaceArgv } from '../../src/places/sandbox/namespaces.ts';

/* Kernels that restrict user namespaces exempt the processes with CAP_SYS_ADMIN, and not those that root started. */

const sysAdmin = '0000000000200000';

test("root's unshare(1) has CAP_SYS_ADMIN and nothing else, and the command inherits none of it", async () => {
  // The wrapper runs as another user, who cannot enter the tests' own directory.
  const directory = mkdtempSync('/tmp/lab-userns-');
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const wrapper = '#!/bin/sh\ngrep CapEff /proc/$$/status\nexec /usr/bin/unshare "$@"\n';
  writeFileSync(join(directory, 'unshare'), wrapper, { mode: 0o755 });
  chmodSync(directory, 0o755);
  const script = 'grep CapAmb /proc/$$/status; nsenter --uts=/proc/$$/ns/uts true 2> /dev/null || echo confined';
  const [file, ...args] = inUserNamespaceArgv(['sh', '-c', script]);

  const { stdout } = await execa(file, args, { env: { PATH: `${directory}:${process.env.PATH}` } });

  expect(stdout.split('\n')).toEqual([`CapEff:\t${sysAdmin}`, `CapAmb:\t${'0'.repeat(16)}`, 'confined']);
});
