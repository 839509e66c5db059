import { expect, test } from 'vitest';
import { getDrivers } from '../../../src/drivers/index.ts';
import type { Guest } from '../../../src/config/lab.ts';
import { $ } from '../../../src/model/change.ts';
import type { Argv, HostReader } from '../../../src/model/host.ts';
import { createResolver } from '../../lab-resolver.ts';

test('diagnoses a boot failure on the host that is running the guest', async () => {
  const text = `hosts: {ayanami: qemu+ssh://root@ayanami/system, rei: qemu+ssh://root@rei/system}
guests: {molly: {}, frederick: {host: rei}}
network: {bridge: br0}
`;
  const lab = createResolver(text, 'lab.yaml', 'kvm')();
  const { hypervisor, system } = getDrivers(lab);
  const step = hypervisor.boot(lab, lab.guests[1] as Guest, system, $`start`);
  /** frederick is running on rei, which is low on memory and holds its console log. */
  const reader = (name: string) =>
    ({
      name,
      readFile: async () => Buffer.from(`MemAvailable: ${name === 'rei' ? 102_400 : 99_999_999} kB\n`),
      read: async (argv: Argv) => {
        const line = argv.join(' ');
        const log = line.includes('guest-frederick.log') ? 'Linux version 6\nfrederick login:\n' : '';
        const stdout = line.includes('list --all')
          ? ' Id   Name        State\n-----\n 3    frederick   running\n'
          : log;
        return { argv, code: line.startsWith('ping') ? 1 : 0, stdout: name === 'rei' ? stdout : '', stderr: '' };
      },
    }) as unknown as HostReader;

  const diagnosis = await step.waitPolicy?.diagnose?.({ host: reader('rei'), on: reader });

  expect(diagnosis).toContain(
    'frederick is running, but 192.168.77.12 is unreachable even though the console shows a login prompt',
  );
  expect(diagnosis).toContain('rei has 100 MiB of free memory; frederick needs 512 MiB');
});

test('diagnoses a container’s boot failure from its systemd', async () => {
  const lab = createResolver('hypervisor: container\nguests: [molly, frederick]', 'lab.yaml')();
  const { hypervisor, system } = getDrivers(lab);
  const step = hypervisor.boot(lab, lab.guests[0] as Guest, system, $`start`);
  const outputs = { 'list --all': ' Id\n-----\n 3  molly  running\n', ActiveState: 'failed', ExecMainStatus: '255' };
  const read = async (argv: Argv) => {
    const [, stdout = ''] = Object.entries(outputs).find(([pattern]) => argv.join(' ').includes(pattern)) ?? [];
    return { argv, code: argv[0] === 'ping' ? 1 : 0, stdout, stderr: '' };
  };
  const host = { name: 'host', read, readFile: async () => undefined } as unknown as HostReader;

  const diagnosis = await step.waitPolicy?.diagnose?.({ host, on: () => host });

  expect(diagnosis?.join('\n')).toContain('systemd exited with status 255');
});
