import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { quoteArgv } from '../../src/model/quote.ts';
import { runLab } from './in-process.ts';
import { runLabProcess, createTempDirectory, snapshotTree } from './process.ts';

/** Removes the heartbeats that a slow read causes. */
const stripHeartbeats = (stderr: string) => stderr.replace(/^lab: waiting for .*\n/gm, '');

/** Runs `lab` on a machine without Xen, with these programs first in PATH. */
async function runLabWithPrograms(
  programs: Readonly<Record<string, string>>,
  args: readonly string[],
  runner = runLab,
) {
  const cwd = createTempDirectory();
  for (const [name, script] of Object.entries(programs)) writeFileSync(join(cwd, name), script, { mode: 0o755 });
  const before = snapshotTree(cwd);
  const result = await runner(args, { cwd, PATH: `${cwd}:${process.env.PATH}` });
  return { ...result, before, after: snapshotTree(cwd) };
}

test.each(['up --host sandbox', 'up --host sandbox --only sandbox', 'sandbox up'])(
  'lab %s lists all unmet sandbox requirements and creates nothing',
  async (command) => {
    const stubs = {
      uname: '#!/bin/sh\n[ "$1" = -r ] && echo 5.10.0-32-amd64 || echo x86_64\n',
      unshare: '#!/bin/sh\necho "unshare: unshare failed: Operation not permitted" >&2\nexit 1\n',
    };
    const { code, stdout, stderr, before, after } = await runLabWithPrograms(stubs, command.split(' '));
    expect([code, stdout]).toEqual([1, '']);
    expect(stderr).toContain('lab: this machine cannot run a lab yet:\n');
    expect(stderr).toContain('Linux 5.11 or later is required (found 5.10.0-32-amd64)');
    expect(stderr).toContain('cannot start a sandbox: unshare: unshare failed: Operation not permitted');
    expect(after).toEqual(before);
  },
);

test('on aarch64, lab does not advise containers for a lab with disks', async () => {
  const files = { uname: '#!/bin/sh\necho aarch64\n', 'lab.yaml': 'guests: {molly: {disks: {data: {size: 1G}}}}\n' };

  const { stderr } = await runLabWithPrograms(files, ['up', '--host', 'sandbox']);

  expect(stderr).toContain('but VMs require x86_64\n  to use another machine');
});

test.each([
  ['aarch64', 'kvm', 'to use containers instead, run: lab up --hypervisor container --host sandbox\n'],
  ['aarch64', 'xen', 'to use containers instead, run: lab up --hypervisor container --host sandbox\n'],
  ['riscv64', 'container', 'but guests require x86_64 or aarch64\n  to use another machine'],
])(
  'on %s, lab rejects %s before giving other advice and creates nothing',
  async (architecture, hypervisor, expectedMessage) => {
    const args = ['up', '--host', 'sandbox', '--hypervisor', hypervisor];
    const { code, stdout, stderr, before, after } = await runLabWithPrograms(
      { uname: `#!/bin/sh\necho ${architecture}\n` },
      args,
    );
    expect([code, stdout]).toEqual([1, '']);
    expect(stripHeartbeats(stderr)).toMatch(
      `lab: this machine cannot run this lab: the CPU architecture is ${architecture}, `,
    );
    expect(stderr).toContain(expectedMessage);
    expect(stderr).not.toContain('/dev/kvm');
    expect(after).toEqual(before);
  },
);

test('an unprivileged user who targets the local host is given a command that works with sudo', async () => {
  const unprivilegedId = '#!/bin/sh\ncase $1 in -u) echo 65534 ;; *) echo nobody ;; esac\n';
  const { code, stderr } = await runLabWithPrograms(
    { id: unprivilegedId },
    ['up', '--host', 'qemu:///system'],
    runLabProcess,
  );
  expect(code).toBe(1);
  // sudo drops the variables and sets its own PATH.
  expect(stderr).toMatch(/^ {2}run: sudo env .*XDG_STATE_HOME=\S+/m);
  expect(stderr).toContain(` ${quoteArgv([process.execPath, resolve('lab')])} up --host qemu:///system\n`);
});

test('lab works if TMPDIR is unwritable, as it is after su', async () => {
  const run = await runLabProcess(['disconnect', '--host', 'ssh://127.0.0.1:1'], {
    cwd: createTempDirectory(),
    TMPDIR: '/proc/of-another',
  });
  expect(run.code, run.stderr).toBe(0);
});
