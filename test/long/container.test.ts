import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { execa } from 'execa';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { thisMachine } from '../../src/sandbox/machines.ts';
import { installed } from '../real/machine.ts';

/* `lab` in a container of podman, as in a CI service. Root runs it there. */

let root: string;
beforeAll(async () => {
  root = join(await installed('bookworm'), 'root');
  await execa('apt-get', ['install', '-y', '--no-install-recommends', 'podman', 'runc']);
});

/** Runs a shell script in a new container. `lab` is the built program. */
function inContainer(script: string, ...options: readonly string[]) {
  const volumes = [`${process.execPath}:/usr/local/bin/node:ro`, `${resolve('.')}:/opt/lab:ro`];
  const limits = ['nofile=20000:20000', 'nproc=20000:20000'].flatMap((limit) => ['--ulimit', limit]);
  const settings = ['--rm', '--network=host', ...limits, ...volumes.flatMap((volume) => ['--volume', volume])];
  const argv = ['--runtime=runc', 'run', ...settings, ...options, '--rootfs', `${root}:O`];
  const lab = 'lab() { node /opt/lab/dist/lab.js "$@"; }; cd /root; apt-get update > /dev/null';
  return execa('podman', [...argv, 'sh', '-c', `${lab}; ${script}`], { reject: false, all: true });
}

test('without privileges, lab names everything that the container lacks', async () => {
  const { exitCode, all } = await inContainer('lab sandbox up');
  expect(exitCode, all).toBe(1);
  expect(all).toMatch(/cannot open \/dev\/net\/tun\n.*start this container with --privileged/);
  expect(all).toMatch(/is on overlayfs.*\n.*on a volume/);
});

test('with privileges and a volume, a box starts', async () => {
  const volume = mkdtempSync(join(tmpdir(), 'labtest-'));
  onTestFinished(() => rmSync(volume, { recursive: true }));
  const { exitCode, all } = await inContainer(
    'lab sandbox up && lab sandbox ssh -- virsh list && lab sandbox destroy',
    '--privileged',
    '--volume',
    `${volume}:/volume`,
    '--env',
    'XDG_STATE_HOME=/volume',
    '--volume',
    `${dirname(thisMachine().cache)}:/cache`,
    '--env',
    'XDG_CACHE_HOME=/cache',
  );
  expect(exitCode, all).toBe(0);
});
