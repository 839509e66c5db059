import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { HostReader } from '../../src/model/host.ts';
import { diagnoseKvmAccess } from '../../src/steps/kvm-access.ts';
import { formatHints } from '../../src/model/hint.ts';

beforeEach(() => vi.stubEnv('LAB_ACCEL', undefined));
afterEach(() => vi.unstubAllEnvs());

/** @param group - the group that owns /dev/kvm, or undefined if the device does not exist */
const createFakeMachine = (group: string | undefined, flags = '', canOpen = false) => {
  const responses: Readonly<Record<string, string>> = { id: 'ada\n', stat: `${group}\n` };
  return {
    stat: async () => (group === undefined ? undefined : {}),
    readFile: async () => new TextEncoder().encode(`processor : 0\nflags\t\t: fpu ${flags}\n`),
    read: async ([program = '']: readonly string[]) => ({ code: canOpen ? 0 : 1, stdout: responses[program] ?? '' }),
  } as unknown as HostReader;
};

test.each([
  ['the user is not in the kvm group', createFakeMachine('kvm'), 'run: sudo usermod -aG kvm ada, then log in again'],
  [
    'only root can open /dev/kvm',
    createFakeMachine('root'),
    expect.stringMatching(/until the next reboot, run: .*sudo setfacl -m u:ada:rw \/dev\/kvm$/),
  ],
  [
    'the KVM module is not loaded',
    createFakeMachine(undefined, 'vmx'),
    expect.stringContaining('sudo modprobe -a kvm_intel'),
  ],
  ['virtualisation is disabled in the firmware', createFakeMachine(undefined), expect.stringContaining('firmware')],
  [
    'the host is a VM without nested virtualisation',
    createFakeMachine(undefined, 'hypervisor'),
    expect.stringContaining('nested'),
  ],
])('lab suggests how to speed up guests if %s', async (_, local, hint) => {
  expect(formatHints(await diagnoseKvmAccess(local))).toMatchObject({ hint });
});

test('there is no KVM hint if the user can open KVM or has disabled it', async () => {
  expect(await diagnoseKvmAccess(createFakeMachine('kvm', 'vmx', true))).toBeUndefined();
  vi.stubEnv('LAB_ACCEL', 'tcg');
  expect(await diagnoseKvmAccess(createFakeMachine('kvm'))).toBeUndefined();
});
