import { expect, test } from 'vitest';
import { scopeLabToHost } from '../../../../src/config/lab.ts';
import { prerequisitesChapter } from '../../../../recipes/0-prerequisites.ts';
import type { Argv, HostReader } from '../../../../src/model/host.ts';
import type { Step, Task } from '../../../../src/model/step.ts';
import { createResolver } from '../../../lab-resolver.ts';

/* On a user-managed libvirt host, lab creates no bridges and installs no packages; it suggests commands instead. */

const bridges = `3: eth0    inet 10.0.2.15/24 brd 10.0.2.255 scope global eth0\\       valid_lft forever
4: virbr0    inet 192.168.122.1/24 brd 192.168.122.255 scope global virbr0\\       valid_lft forever
6: br-lan    inet 10.1.2.3/16 brd 10.1.255.255 scope global br-lan\\       valid_lft forever
`;

/** Runs a chapter 0 check against a host with the given bridges. */
function planCheck(yaml: string, id: string, { addresses = bridges, free = 1e12, isWritable = true, type = 'ext4' }) {
  const lab = createResolver(`hypervisor: kvm\nguests: {molly: {}}\n${yaml}`, 'lab.yaml')({ hasSharedHosts: true });
  const host = {
    name: 'host',
    readFile: async (path: string) => (path === '/etc/os-release' ? Buffer.from('ID=debian\n') : undefined),
    list: async () => undefined,
    stat: async (path: string) =>
      /^\/sys\/.*\/bridge$/.test(path) && !path.includes('eth') && addresses.includes(path.split('/')[4] ?? '')
        ? {}
        : undefined,
    read: async (argv: Argv) => {
      const df = `/dev/vda ${type} 9000000 9000000 ${free} 97% /\n`;
      const dfOutput = argv[0] === 'df' && argv.at(-1) === '/' ? df : '';
      const stdout = argv.includes('address') ? addresses : dfOutput;
      return { argv, code: argv[0] === 'test' && !isWritable ? 1 : 0, stdout, stderr: '' };
    },
  } as unknown as HostReader;
  const step = prerequisitesChapter([], scopeLabToHost(lab)).steps.find((node) => node.id === id) as Step<Task>;
  return step.plan({ host, on: () => host });
}

test.each([
  ['', ['network: { bridge: virbr0, subnet: 192.168.122.0/24 }', 'network: { bridge: br-lan, subnet: 10.1.0.0/16 }']],
  [
    'network: {mac: "00:16:3e:11:22:00"}',
    ['network: { mac: 00:16:3e:11:22:00, bridge: virbr0, subnet: 192.168.122.0/24 }', 'bridge: br-lan'],
  ],
  ['networks: {lan: {}, ring: {}}', ['networks: { lan: { bridge: virbr0, subnet: 192.168.122.0/24 }, ring: {} }']],
])('without network.bridge, lab stops and suggests the setting: %j', async (yaml, lines) => {
  const rejection = await planCheck(yaml, '0.bridge', {}).catch((error: unknown) => error as { hint: string });
  expect(rejection).toMatchObject({
    message: 'lab.yaml must specify an existing bridge on host; lab does not create one on this host',
  });
  for (const line of lines) expect(rejection).toMatchObject({ hint: expect.stringContaining(line) });
  // The first line can be pasted over the existing setting in lab.yaml.
  const pasted = /lab\.yaml: (.*)/.exec((rejection as { hint: string }).hint)?.[1] ?? '';
  await expect(planCheck(pasted, '0.bridge', {})).resolves.toEqual([]);
});

test('explains how to start libvirt’s bridge if the host has none', async () => {
  await expect(planCheck('', '0.bridge', { addresses: '' })).rejects.toMatchObject({
    hint: expect.stringContaining('host# virsh -c qemu:///system net-start default'),
  });
});

test('an existing lab keeps using its lab-created bridge', async () => {
  const addresses = '5: lab-c0a84d00    inet 192.168.77.1/24 scope global lab-c0a84d00\n';
  expect(await planCheck('', '0.bridge', { addresses })).toEqual([]);
});

test('reports missing packages without installing them', async () => {
  await expect(planCheck('', '0.packages', {})).rejects.toMatchObject({
    message: 'required packages are missing on host',
    hint: expect.stringMatching(
      /^to install them, run this on host: apt-get update && apt-get install libvirt-daemon-system .* mmdebstrap /,
    ),
  });
});

test.each([
  [
    'a disk that is too small',
    { free: 300 * 1024 ** 2 },
    'the images need up to 2400 MiB in /, but only 300 MiB is free',
  ],
  [
    'a disk with room for the clones but not for the build',
    { free: 1500 * 1024 ** 2, type: 'xfs' },
    'the images need up to 2400 MiB in /, but only 1500 MiB is free',
  ],
  ['a read-only filesystem', { isWritable: false }, '/ is not writable on host'],
])(
  'lab up detects %s before creating the first image, even if the directory does not exist yet',
  async (_, host, expectedText) => {
    await expect(planCheck('disks: {}', '0.budget', host)).rejects.toMatchObject({
      message: expectedText,
      hint: expect.stringContaining('in lab.yaml, for example: image: { path: /var/lib/lab/default.img }'),
    });
  },
);
