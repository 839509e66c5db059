import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { getLocalMachine } from '../../../src/places/sandbox/machines.ts';
import { ensureImages } from '../images.ts';
import {
  directory,
  environment,
  expectSuccess,
  expectNothingToDo,
  file,
  inGuest,
  killDuringBoot,
  lab,
  onHost,
  logDuration,
  virsh,
} from '../lab.ts';

// lab caches a failed KVM probe. A private cache keeps the stand-in's result apart from this machine's.
environment.XDG_CACHE_HOME = join(directory, 'cache');
delete environment.LAB_ACCEL;
writeFileSync(file, 'name: labtest\nhypervisor: kvm\nhost: sandbox\nguests: [molly]\ncluster: { stack: none }\n');
const up = ['up', '--yes', '--file', file];

/** /dev/null stands in for /dev/kvm, and qemu-with-kvm.pl for a QEMU that can use it. libvirt accepts both. */
const fakeKvmScript = `mv /usr/bin/qemu-system-x86_64 /usr/bin/qemu-real
echo ${readFileSync('test/real/vms/qemu-with-kvm.pl', 'base64')} | base64 -d > /usr/bin/qemu-system-x86_64
chmod +x /usr/bin/qemu-system-x86_64
[ -e /dev/kvm ] || : > /dev/kvm
mount --bind /dev/null /dev/kvm && systemctl restart libvirtd`;

describe('guests defined for a KVM that cannot boot a kernel', () => {
  beforeAll(async () => {
    const { cache } = getLocalMachine(environment);
    mkdirSync(cache, { recursive: true, mode: 0o700 });
    await execa('cp', ['--archive', ...(await ensureImages('machines')), cache], { cwd: getLocalMachine().cache });
  });
  afterAll(async () => {
    await lab(['sandbox', 'destroy', '--yes', '--file', file]);
    rmSync(directory, { recursive: true, force: true });
  });

  it('start, but never reach their kernel', async () => {
    expectSuccess(await lab(['sandbox', 'up', '--file', file]));
    await onHost(fakeKvmScript);
    // KVM still works when lab probes it.
    expect((await killDuringBoot(up, 'molly')).signal).toBe('SIGKILL');
    await onHost(`: > /kvm-is-bad; ${virsh} destroy molly; ${virsh} start molly`);
    expect(await onHost(`${virsh} dumpxml molly`)).toMatch(/^<domain type='kvm'/);
  });

  it('are diagnosed by lab doctor', async () => {
    const { stdout } = await lab(['doctor', '--file', file]);
    expect(stdout).toContain('cause: kvm-does-not-work: molly cannot use KVM');
  });

  it('fall back to emulation on the next lab up, which explains why', async () => {
    const run = await lab(up);
    expectSuccess(run);
    logDuration('up', run);
    expect(run.stdout).toContain('using QEMU emulation for molly because KVM on host failed to boot');
    expect(await inGuest('molly', 'hostname')).toBe('molly\n');
    await expectNothingToDo();
  });

  it('return to KVM at their next start once it works, after a single probe', async () => {
    await inGuest('molly', 'sync');
    await onHost(`${virsh} destroy molly && rm /kvm-is-bad /kvm-probes`);
    rmSync(join(getLocalMachine(environment).cache, 'kvm-starts-no-kernel'), { force: true });

    const run = await lab(up);

    expectSuccess(run);
    expect(run.stdout).toContain('switching molly from QEMU emulation to KVM');
    expect(await onHost('cat /kvm-probes')).toMatch(/^probe\n?$/);
    expect(await onHost(`${virsh} dumpxml molly`)).toMatch(/^<domain type='kvm'/);
    await expectNothingToDo();
  });
});
