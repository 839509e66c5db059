import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { createKvmProbe } from '../../src/facts/kvm-support.ts';
import probeScript from '../../src/facts/probe-kvm.sh';
import { assertReadOnlyCommand } from '../../src/hosts/read-only.ts';
import type { FileChange } from '../../src/model/change.ts';
import type { Argv, HostReader } from '../../src/model/host.ts';
import type { HostReaders } from '../../src/model/step.ts';
import { createTempDirectory } from '../cli/process.ts';

beforeEach(() => vi.stubEnv('LAB_ACCEL', undefined));
afterEach(() => vi.unstubAllEnvs());

/**
 * Creates a stub KVM host.
 * @param program - the name of its QEMU binary
 * @param stdout - QEMU's output
 */
const createKvmHost = (program: string, stdout: string, code = 0, stderr = '') =>
  ({
    name: 'host',
    stat: async (path: string) => (path === '/usr/libexec/qemu-kvm' && path !== program ? undefined : {}),
    read: async (argv: Argv) => {
      assertReadOnlyCommand(argv);
      expect(argv).toContain(program);
      return { stdout, code, stderr };
    },
  }) as unknown as HostReader;

const bios = 'SeaBIOS (version 1.16)\nBooting from ROM..';

const busy = 'qemu-system-x86_64: failed to initialize kvm: Device or resource busy';
const noKernel = 'KVM on host failed to boot the guest kernel';

test.each([
  ['boots the kernel on Debian', 'qemu-system-x86_64', 0, '', '/k', undefined],
  ['boots the kernel on Enterprise Linux', '/usr/libexec/qemu-kvm', 0, '', '/k', undefined],
  ['hangs', 'qemu-system-x86_64', 124, 'qemu: terminating on signal 15\n', '/k', `${noKernel}: timed out after 10 s`],
  ['is starved', 'qemu-system-x86_64', 75, '', '/k', `${noKernel}: the host was too busy to finish within 60 s`],
  ['is in use', 'qemu-system-x86_64', 1, `qemu: warning: no x2apic\n${busy}\n`, '/k', `${noKernel}: ${busy}`],
  ['aborts', 'qemu-system-x86_64', 1, 'Aborted\n', undefined, 'KVM on host failed to boot a VM: Aborted'],
])('KVM that %s', async (_, program, code, stderr, kernel, reason) => {
  const readers = { host: createKvmHost(program, bios, code, stderr) } as HostReaders;
  expect((await createKvmProbe()(readers, kernel))?.why).toBe(reason);
});

const runForever = 'exec tail -f /dev/null > /dev/null';

test.each([
  ['stops QEMU at the kernel’s first line', `echo '..[ 0.0] Linux version 6.1'; ${runForever}`, '600', '/k', 0],
  ['stops QEMU at the BIOS if the kernel is inside the image', `echo SeaBIOS; ${runForever}`, '600', '', 0],
  ['times out if only the BIOS runs', `printf '${bios}'; ${runForever}`, '0.2', '/k', 124],
  ['times out if the kernel spins', 'echo SeaBIOS; while :; do :; done', '0.2', '/k', 124],
  ['fails if QEMU exits before the kernel starts', 'echo SeaBIOS', '600', '/k', 1],
  ['fails if QEMU is killed', 'kill -KILL $$', '600', '/k', 1],
])('probe-kvm.sh %s', async (_, behaviour, seconds, kernel, exitCode) => {
  const qemu = join(createTempDirectory(), 'qemu');
  writeFileSync(qemu, `#!/bin/sh\n${behaviour}\n`, { mode: 0o755 });

  const result = await execa('sh', ['-c', probeScript, 'sh', qemu, seconds, kernel, '600'], { reject: false });

  expect(result.exitCode).toBe(exitCode);
});

/**
 * Probes a QEMU that is denied the CPU after its BIOS has started. A stub for sleep(1) is the clock: it lets QEMU
 * continue after `ticks` calls, each of which stands for 0.1 s. The probe's limit for a hang is 0.5 s.
 */
async function probeStarvedQemu(ticks: number) {
  const cwd = createTempDirectory();
  const programs = {
    qemu: `echo SeaBIOS; echo $$ > pid; kill -STOP $$; echo 'Linux version 6.1'; ${runForever}`,
    sleep: `grep -qs stopped "/proc/$(cat pid)/status" || exit 0
      echo >> ticks; [ "$(wc -l < ticks)" -lt ${ticks} ] || kill -CONT "$(cat pid)"`,
  };
  for (const [name, script] of Object.entries(programs))
    writeFileSync(join(cwd, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  const options = { cwd, env: { PATH: `${cwd}:${process.env.PATH ?? ''}` }, reject: false };
  return execa('sh', ['-c', probeScript, 'sh', 'qemu', '0.5', '/k', '600'], options);
}

test('probe-kvm.sh does not count the time for which a busy host keeps QEMU from running', async () => {
  expect(await probeStarvedQemu(20)).toMatchObject({ exitCode: 0 });
});

test('probe-kvm.sh gives up without reporting a hang if QEMU never gets to run', async () => {
  const qemu = join(createTempDirectory(), 'qemu');
  writeFileSync(qemu, `#!/bin/sh\necho SeaBIOS; kill -STOP $$; ${runForever}\n`, { mode: 0o755 });

  const result = await execa('sh', ['-c', probeScript, 'sh', qemu, '0.2', '/k', '0.6'], { reject: false });

  expect(result.exitCode).toBe(75);
});

/** Creates a machine with its boot ID in `files`. `newLab` probes KVM in a new sandbox and applies the changes. */
function createMachine(sandbox: HostReader) {
  const machine = {
    name: 'local',
    isRoot: false,
    processor: 'x86_64',
    state: '/state',
    cache: '/cache',
    buildsImages: true,
  };
  const files = new Map<string, Uint8Array>();
  const boot = (id: string) => files.set('/proc/sys/kernel/random/boot_id', Buffer.from(id));
  const on = () => ({ readFile: async (path: string) => files.get(path) }) as HostReader;
  async function newLab() {
    const problem = await createKvmProbe(machine)({ host: sandbox, on }, '/k');
    for (const change of (problem?.cacheChanges ?? []) as FileChange[])
      if (change.on === machine.name) files.set(change.path, change.after);
    return problem?.why;
  }
  boot('first');
  return { boot, newLab, probes: vi.spyOn(sandbox, 'read') };
}

test('if KVM cannot boot a kernel, later labs skip it until the machine reboots', async () => {
  const { boot, newLab, probes } = createMachine(createKvmHost('qemu-system-x86_64', bios, 124));

  await newLab();
  expect(await newLab()).toContain('failed its most recent boot test');
  expect(probes).toHaveBeenCalledTimes(1);

  boot('second');
  await newLab();
  expect(probes).toHaveBeenCalledTimes(2);
});

test('an immediate QEMU failure is not cached, because it may be transient', async () => {
  const { newLab, probes } = createMachine(createKvmHost('qemu-system-x86_64', '', 1));
  await newLab();
  await newLab();
  expect(probes).toHaveBeenCalledTimes(2);
});

test('a probe that a busy host kept from finishing is not cached', async () => {
  const { newLab, probes } = createMachine(createKvmHost('qemu-system-x86_64', bios, 75));
  await newLab();
  await newLab();
  expect(probes).toHaveBeenCalledTimes(2);
});
