import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { type SandboxMachine, scopeLabToHost } from '../../../../src/config/lab.ts';
import {
  ensureAcceleratorChosen,
  kvmUsableCheck,
  readEmulationReason,
} from '../../../../src/drivers/hypervisors/kvm/accelerator.ts';
import { convertDomainToEmulation } from '../../../../src/drivers/hypervisors/kvm/emulation.ts';
import { kvmDriver } from '../../../../src/drivers/hypervisors/kvm/index.ts';
import { libvirtClient } from '../../../../src/drivers/hypervisors/libvirt/connection.ts';
import { parseLab } from '../../../../src/labs/parse-lab.ts';
import { parseDomainXml } from '../../../../src/formats/domain-facts.ts';
import { assertReadOnlyCommand } from '../../../../src/hosts/read-only.ts';
import { describeChange } from '../../../../src/model/change.ts';
import type { Argv, HostReader } from '../../../../src/model/host.ts';
import type { HostReaders } from '../../../../src/model/step.ts';
import { formatHints } from '../../../../src/model/hint.ts';

beforeEach(() => vi.stubEnv('LAB_ACCEL', undefined));
afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

const machine = { name: 'local', cache: '/cache' } as SandboxMachine;
const lab = scopeLabToHost({ ...parseLab('hypervisor: kvm\nguests: [molly]', 'lab.yaml'), machine });
const kvmXml = "<domain type='kvm'><name>molly</name><cpu mode='host-passthrough'/></domain>";
const emulatedXml = convertDomainToEmulation(kvmXml);
const restart = 'lab sandbox down && lab up';
const libvirtError = "error: invalid argument: the accel 'kvm' is not supported by '/usr/bin/qemu-system-x86_64'";

/**
 * Stubs a sandbox with one guest. By default, KVM works and the guest is running. `pingCodes` lists the exit codes of
 * a running guest's successive pings; the last one repeats.
 */
function stubSandbox({
  xml = kvmXml,
  state = 'running',
  hasDevice = true,
  userHasAccess = true,
  libvirtHasAccess = true,
  qemuError = '',
  log = '',
  probe = {},
  pingCodes = [0],
  isFailureCached = false,
}): HostReaders {
  const codes = state === 'running' ? pingCodes : [1];
  let pings = 0;
  vi.spyOn(libvirtClient, 'readDefinitions').mockResolvedValue(new Map());
  vi.spyOn(libvirtClient, 'readStates').mockResolvedValue(new Map([['molly', state]]));
  const results: Readonly<Record<string, object>> = {
    id: { stdout: 'ada\n' },
    stat: { stdout: 'kvm\n' },
    tail: { stdout: log },
    test: { code: userHasAccess ? 0 : 1 },
    sh: { code: qemuError ? 1 : 0, stderr: qemuError, ...probe },
    virsh: libvirtHasAccess ? {} : { code: 1, stderr: libvirtError },
  };
  const on = (name: string) =>
    ({
      name,
      stat: async () => (name === 'local' || hasDevice ? {} : undefined),
      async readFile(path: string) {
        if (path === '/proc/cpuinfo') return Buffer.from('flags : svm\n');
        if (path.endsWith('/boot_id') || (isFailureCached && path.startsWith('/cache/'))) return Buffer.from('boot');
        return path.endsWith('/molly') ? Buffer.from(xml) : undefined;
      },
      async read(argv: Argv) {
        assertReadOnlyCommand(argv);
        const code = argv[0] === 'ping' ? (codes[pings++] ?? codes.at(-1)) : 0;
        return { code, stdout: '', stderr: '', ...results[argv[0]] };
      },
    }) as unknown as HostReader;
  return { host: on('host'), on };
}

const plan = (readers: HostReaders) => ensureAcceleratorChosen(lab, lab.guests).plan(readers);

test.each([
  ['lacks the device, with a running guest', { hasDevice: false }],
  ['lacks the device, with a stopped guest', { hasDevice: false, state: 'shut off' }],
  ['lacks the group', { libvirtHasAccess: false, state: 'shut off' }],
])('up and status suggest a restart if the user has access but the sandbox %s', async (_, options) => {
  const readers = stubSandbox({ xml: emulatedXml, ...options });

  expect(formatHints(await plan(readers))).toMatchObject([{ is: 'wait', notice: expect.stringContaining(restart) }]);
  expect(String(await readEmulationReason(readers, lab))).toContain(`to use KVM, run: ${restart}`);
});

test.each([
  [{ hasDevice: false, userHasAccess: false }, `usermod -aG kvm ada, then log in again; afterwards, run: ${restart}`],
  [{}, 'to try KVM again, run: lab down && lab up'],
  [{ xml: kvmXml.replace('kvm', 'qemu') }, 'the domain XML of molly requests emulation'],
])('status explains emulation (%#)', async (options, reason) => {
  expect(formatHints(await readEmulationReason(stubSandbox({ xml: emulatedXml, ...options }), lab))).toContain(reason);
});

test.each([
  ['running', false, 'sudo usermod -aG kvm ada'],
  ['shut off', false, 'sudo usermod -aG kvm ada'],
  ['running', true, restart],
])('doctor reports lost access if the guest is %s (group joined since: %s)', async (state, userHasAccess, command) => {
  const { cause } = await kvmUsableCheck(lab).run(stubSandbox({ state, userHasAccess, libvirtHasAccess: false }));

  expect(formatHints(cause)).toMatchObject({ name: 'kvm-access-lost', fix: { command } });
});

test('after access is lost, a stopped guest is emulated and a paused one is left alone', async () => {
  const lost = { userHasAccess: false, libvirtHasAccess: false };

  expect(await plan(stubSandbox({ ...lost, state: 'paused' }))).toEqual([]);
  expect(await plan(stubSandbox({ ...lost, state: 'shut off' }))).toMatchObject([
    { is: 'file', notice: expect.stringContaining('ada does not have permission to open /dev/kvm') },
  ]);
});

test('up shows QEMU’s error even if the guest was already emulated', async () => {
  const readers = stubSandbox({ xml: emulatedXml, state: 'shut off', qemuError: 'Cannot allocate memory' });

  expect(await plan(readers)).toMatchObject([
    { is: 'wait', notice: expect.stringContaining('Cannot allocate memory') },
  ]);
});

test('a KVM internal error affects only the next start', async () => {
  const stopped = { xml: emulatedXml, state: 'shut off' };
  const log = 'KVM internal error. Suberror: 1\n';

  expect(await plan(stubSandbox({ ...stopped, log }))).toEqual([]);
  expect(await plan(stubSandbox({ ...stopped, log: `${log}starting up libvirt version: 9.0.0\n` }))).toHaveLength(1);
});

test('a guest with saved memory keeps its accelerator', async () => {
  expect(await plan(stubSandbox({ xml: emulatedXml, state: 'saved' }))).toEqual([]);
});

test('a KVM guest restored from an emulated snapshot is reported as emulated', async () => {
  const { host } = stubSandbox({});
  vi.spyOn(libvirtClient, 'readDefinitions').mockImplementation(async (_, which) => {
    const xml = which === 'running' ? emulatedXml : kvmXml;
    return new Map([['molly', { ...parseDomainXml(xml), xml }]]);
  });

  expect(await kvmDriver.accelerator?.(host, lab)).toBe('emulation');
});

describe('a running guest is powered off only on evidence that KVM has hung it', () => {
  const hang = { code: 124, stdout: 'SeaBIOS' };
  const powerOff = 'virsh -k 0 -c qemu:///system destroy molly';
  /** Reasons to start a guest with emulation. None says anything about a guest that is already running. */
  const reasons = [
    ['the probe runs out of memory', { qemuError: 'Cannot allocate memory' }, undefined],
    ['the probe times out before the BIOS starts', { probe: { code: 124 } }, undefined],
    ['the host is too busy for the probe', { probe: { code: 75, stdout: 'SeaBIOS' } }, undefined],
    ['an earlier probe failure is cached', { isFailureCached: true }, undefined],
    ['LAB_ACCEL=tcg is set', {}, 'tcg'],
    ['/dev/kvm is gone', { hasDevice: false }, undefined],
    ['libvirt has lost access to /dev/kvm', { libvirtHasAccess: false }, undefined],
  ] as const;

  describe.each(reasons)('if %s', (_, options, accelerator) => {
    beforeEach(() => void vi.stubEnv('LAB_ACCEL', accelerator));

    test.each(['running', 'paused'])('a %s guest that ignores ping is left alone', async (state) => {
      const readers = stubSandbox({ ...options, state, pingCodes: [1] });

      expect(await plan(readers)).toEqual([]);
      expect((await kvmUsableCheck(lab).run(readers)).cause?.name).not.toBe('kvm-does-not-work');
    });

    test('a stopped guest is emulated', async () => {
      const changes = await plan(stubSandbox({ ...options, state: 'shut off' }));

      expect(changes).toMatchObject([{ is: 'file', notice: expect.stringContaining('using QEMU emulation') }]);
    });

    test.each([
      ['the probe hangs now', { probe: hang, pingCodes: [1] }],
      ['QEMU logged a KVM error', { state: 'paused', log: 'KVM internal error. Suberror: 1' }],
    ])('an unresponsive guest is still replaced if %s', async (_, evidence) => {
      const changes = await plan(stubSandbox({ ...options, ...evidence }));

      expect(changes.map(describeChange)).toContain(powerOff);
    });
  });

  test.each([
    ['responds', [0]],
    ['loses one ping', [1, 0]],
    ['cannot be pinged because ping itself fails', [2]],
  ])('a guest that %s is left alone even if the probe hangs', async (_, pingCodes) => {
    expect(await plan(stubSandbox({ probe: hang, pingCodes }))).toEqual([]);
  });
});
