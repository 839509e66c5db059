import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { type SandboxMachine, scopeLabToHost } from '../../../../src/config/lab.ts';
import {
  ensureAcceleratorChosen,
  kvmUsableCheck,
  readEmulationReason,
} from '../../../../src/drivers/hypervisors/kvm/accelerator.ts';
import { convertDomainToEmulation } from '../../../../src/drivers/hypervisors/kvm/emulation.ts';
import { kvmDriver } from '../../../../src/drivers/hypervisors/kvm/index.ts';
import { libvirtClient } from '../../../../src/drivers/hypervisors/libvirt/connection.ts';
import { parseLab } from '../../../../src/drivers/parse-lab.ts';
import { parseDomainXml } from '../../../../src/formats/domain-facts.ts';
import { assertReadOnlyCommand } from '../../../../src/hosts/read-only.ts';
import type { Argv, HostReader } from '../../../../src/model/host.ts';
import type { HostReaders } from '../../../../src/model/step.ts';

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

/** Stubs a sandbox with one guest. By default, KVM works and the guest is running. */
function stubSandbox({
  xml = kvmXml,
  state = 'running',
  hasDevice = true,
  userHasAccess = true,
  libvirtHasAccess = true,
  qemuError = '',
  log = '',
}): HostReaders {
  vi.spyOn(libvirtClient, 'readDefinitions').mockResolvedValue(new Map());
  vi.spyOn(libvirtClient, 'readStates').mockResolvedValue(new Map([['molly', state]]));
  const results: Readonly<Record<string, object>> = {
    id: { stdout: 'ada\n' },
    stat: { stdout: 'kvm\n' },
    tail: { stdout: log },
    test: { code: userHasAccess ? 0 : 1 },
    ping: { code: state === 'running' ? 0 : 1 },
    sh: { code: qemuError ? 1 : 0, stderr: qemuError },
    virsh: libvirtHasAccess ? {} : { code: 1, stderr: libvirtError },
  };
  const on = (name: string) =>
    ({
      name,
      stat: async () => (name === 'local' || hasDevice ? {} : undefined),
      async readFile(path: string) {
        if (path === '/proc/cpuinfo') return Buffer.from('flags : svm\n');
        return path.endsWith('/molly') ? Buffer.from(xml) : undefined;
      },
      async read(argv: Argv) {
        assertReadOnlyCommand(argv);
        return { code: 0, stdout: '', stderr: '', ...results[argv[0]] };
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

  expect(await plan(readers)).toMatchObject([{ is: 'wait', notice: expect.stringContaining(restart) }]);
  expect(await readEmulationReason(readers, lab)).toContain(`to use KVM, run: ${restart}`);
});

test.each([
  [{ hasDevice: false, userHasAccess: false }, `usermod -aG kvm ada, then log in again; afterwards, run: ${restart}`],
  [{}, 'to try KVM again, run: lab down && lab up'],
  [{ xml: kvmXml.replace('kvm', 'qemu') }, 'the domain XML of molly requests emulation'],
])('status explains emulation (%#)', async (options, reason) => {
  expect(await readEmulationReason(stubSandbox({ xml: emulatedXml, ...options }), lab)).toContain(reason);
});

test.each([
  ['running', false, 'sudo usermod -aG kvm ada'],
  ['shut off', false, 'sudo usermod -aG kvm ada'],
  ['running', true, restart],
])('doctor reports lost access if the guest is %s (group joined since: %s)', async (state, userHasAccess, command) => {
  const { cause } = await kvmUsableCheck(lab).run(stubSandbox({ state, userHasAccess, libvirtHasAccess: false }));

  expect(cause).toMatchObject({ name: 'kvm-access-lost', fix: { command } });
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
