import { copyFileSync, mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { execa } from 'execa';
import { expect } from 'vitest';
import { quoteArgv } from '../../../src/model/quote.ts';
import { directory, type CliResult, environment, file, lab, onHost } from '../lab.ts';
import { installPackages } from '../oci.ts';
import moveIn from './move-in.sh';

/* Treats a sandbox's dom0 as a user's existing dom0: Debian's Xen with default settings, with lab run locally. */

/** Creates an unmanaged guest on dom0 and installs the packed lab there. */
export async function populateDom0(): Promise<void> {
  const payload = join(directory, 'payload');
  mkdirSync(payload);
  await installPackages('busybox-static');
  copyFileSync('/bin/busybox', join(payload, 'busybox'));
  copyFileSync(process.execPath, join(payload, 'node'));
  copyFileSync('/usr/lib/x86_64-linux-gnu/libatomic.so.1', join(payload, 'libatomic.so.1'));
  await execa('npm', ['pack', '--ignore-scripts', '--pack-destination', payload, '.', './node_modules/zx']);
  const unpack = `cd $(mktemp -d) && tar -x && ${quoteArgv(['sh', '-c', moveIn])}`;
  await execa('tar', ['-c', '.'], { cwd: payload, buffer: false }).pipe(
    resolve('lab'),
    ['sandbox', 'ssh', '--file', file, '--', 'sh', '-c', unpack],
    { env: environment },
  );
}

/** The unit that `runOnDom0` uses. */
export const loginUnit = 'login-of-test';

/** Runs a command line on dom0. systemd then kills any leftover processes, as a logout might. */
export function runOnDom0(line: string): Promise<CliResult> {
  const unit = [
    '--unit',
    loginUnit,
    '--quiet',
    '--wait',
    '--pipe',
    '--collect',
    '--uid=root',
    '--working-directory=/root',
  ];
  return lab(['sandbox', 'ssh', '--file', file, '--', 'systemd-run', ...unit, 'sh', '-c', line]);
}

/** Expects that `mail` still has domain ID 1 and has replied to every ping. */
export async function expectMailUndisturbed(): Promise<void> {
  const lastPing = 'systemctl is-active ping-mail xendomains && ping -c 1 -W 60 10.20.0.25 > /dev/null';
  const text = await onHost(`xl domid mail && ${lastPing} && cat /run/pings`);
  const answered = [...text.matchAll(/ bytes from .* icmp_seq=(\d+)/g)].map(([, number]) => Number(number));
  expect(text).toMatch(/^1\nactive\nactive\n/);
  expect(answered.length).toBeGreaterThan(0);
  expect(new Set(answered).size).toBe(Math.max(...answered));
}
