import { expect, test } from 'vitest';
import { scopeLabToHost } from '../../src/config/lab.ts';
import { destroyChapter } from '../../recipes/runs/destroy.ts';
import { buildRecipeChapters } from '../../recipes/index.ts';
import { findVirtdConfigMismatch } from '../../src/drivers/fencing/fence-virtd/checks.ts';
import { renderFenceVirtConf } from '../../src/drivers/fencing/fence-virtd/fence-virt-conf.ts';
import { getLocalMachine } from '../../src/places/sandbox/machines.ts';
import { createResolver } from '../lab-resolver.ts';

const userHostsYaml = `hosts: {ayanami: qemu+ssh://root@ayanami/system, rei: qemu:///system}
network: {bridge: br0}
guests: `;
const createKvmResolver = (text: string) => createResolver(text, 'lab.yaml', 'kvm');

test('hosts have their configured names and their discovered addresses', () => {
  const addresses = new Map([
    ['ayanami', '192.168.77.11'],
    ['rei', '192.168.77.3'],
  ]);
  const { hosts, guests } = createKvmResolver(`${userHostsYaml}{a: {}, b: {}, c: {host: ayanami}}`)({ addresses });
  expect(hosts).toMatchObject([
    { name: 'ayanami', at: 'qemu+ssh://root@ayanami/system', address: '192.168.77.11' },
    { name: 'rei', at: 'qemu:///system', address: '192.168.77.3' },
  ]);
  expect(guests.map(({ host, address }) => [host, address])).toEqual([
    ['ayanami', '192.168.77.12'],
    ['rei', '192.168.77.13'],
    ['ayanami', '192.168.77.14'],
  ]);
});

test.each([
  [`host: local\n${userHostsYaml}{a: {}}`, 'lab.yaml:1:1: host: cannot be combined with "hosts"'],
  [`${userHostsYaml}{a: {host: asuka}}`, 'guests.a.host: unknown host "asuka"; available hosts: ayanami, rei'],
  [`${userHostsYaml}{rei: {}}`, 'guests.rei: a guest cannot have the same name as a host'],
  ['hosts: {a1: {}}\nguests: {a: {}}', 'hosts.a1.at: found nothing'],
  [
    'hosts: {}\nguests: {a: {}}',
    'hosts: found an empty mapping, expected a mapping of names to URIs, such as {ayanami: ',
  ],
  ['hosts: {a1: sandbox}\nguests: {a: {}}', 'hosts.a1: found "sandbox", expected a connection URI: qemu+ssh://'],
  [
    'hosts: {a1: local, a2: ssh://a2}\nguests: {a: {}}\nnetwork: {bridge: br0, address: 192.168.77.1}',
    'network.address: cannot be set in a multi-host lab',
  ],
  [
    `${userHostsYaml}{a: {}}\nimage: {shared: false}`,
    'lab.yaml:4:17: image.shared: must be true, because every host needs access to the shared disks (quorum, shared)',
  ],
])('%s is rejected', (text, expectedMessage) => {
  expect(() => createKvmResolver(text)()).toThrow(expectedMessage);
});

test('several hosts need KVM, and lab assumes KVM until it has read the hosts', () => {
  const text = 'hosts: {a1: local, a2: ssh://a2}\nnetwork: {bridge: br0}\nguests: {a: {}}';
  const resolveLab = (hypervisor?: string) => createResolver(text, 'lab.yaml', hypervisor)();
  expect(resolveLab().hypervisor).toBe('kvm');
  expect(() => resolveLab('xen')).toThrow('change the hypervisor from "xen" to "kvm"');
});

test('while a host is unreachable, lab destroy keeps the disks and the keys on the first host', () => {
  const lab = createKvmResolver(`${userHostsYaml}{a: {}, b: {}}`)();
  const titles = (...unreachable: readonly string[]) =>
    destroyChapter(lab, new Map(unreachable.map((name) => [name, undefined]))).steps.map(
      ({ title, on }) => `${on}: ${title}`,
    );
  const [disks, keys] = [
    'ayanami: Remove disks, domain config files and keys',
    "ayanami: Remove the lab's state directory",
  ];
  expect(titles()).toEqual(expect.arrayContaining([disks, keys, "rei: Remove the lab's state directory"]));
  expect(titles('rei').filter((title) => [disks, keys].includes(title) || title.startsWith('rei'))).toEqual([]);
});

const unsharedImagesYaml = 'image: {shared: false}\ndisks: {}\n';

test("hosts without shared images build their own, and store their guests' disks and keys", () => {
  const lab = createKvmResolver(`${unsharedImagesYaml}${userHostsYaml}{a: {}, b: {disks: {data: 1G}}}`)();
  const steps = buildRecipeChapters(lab).flatMap(({ steps }) => steps.map(({ id, on }) => `${on}: ${id}`));
  const expected = ['2.default@rei', '3.install@rei', '2.data@b@rei', '4.clone-b', '5.keys-rei', '5.disk-b'];
  expect(steps).toEqual(expect.arrayContaining(['ayanami: 4.clone-a', ...expected.map((id) => `rei: ${id}`)]));
  expect(steps.filter((step) => /2\.shared|ayanami: 2\.data/.test(step))).toEqual([]);
});

test('lab destroy removes unshared disks on the reachable hosts', () => {
  const { steps } = destroyChapter(
    createKvmResolver(`${unsharedImagesYaml}${userHostsYaml}{a: {}, b: {}}`)(),
    new Map([['ayanami', undefined]]),
  );
  const files = steps.filter(({ title }) => title === 'Remove disks, domain config files and keys');
  expect(files.map(({ on }) => on)).toEqual(['rei']);
});

const resolveOnTwoHosts = (guests: string) =>
  createResolver(`guests: {${guests}}`, 'lab.yaml', 'kvm')({ hosts: 2, machine: getLocalMachine() });

test('guests are spread over the hosts, unless lab.yaml names a host', () => {
  const { guests, hosts } = resolveOnTwoHosts('a: {}, b: {}, c: {}, d: {host: host1}');
  expect(hosts.map(({ name, address }) => [name, address])).toEqual([
    ['host1', '192.168.77.1'],
    ['host2', '192.168.77.2'],
  ]);
  expect(guests.map(({ host }) => host)).toEqual(['host1', 'host2', 'host1', 'host1']);
});

test('a migrated guest stays on its new host', () => {
  const resolveLab = createResolver('guests: {a: {host: host1}}', 'lab.yaml', 'kvm');
  const { guests } = resolveLab({ hosts: 2, machine: getLocalMachine(), places: new Map([['a', 'host2']]) });
  expect(guests[0]?.host).toBe('host2');
});

test.each([
  ['a: {host: host3}', 'lab.yaml:1:20: guests.a.host: unknown host "host3"; available hosts: host1, host2'],
  ['host2: {}', 'lab.yaml:1:10: guests.host2: a guest cannot have the same name as a host'],
])('{%s} is rejected', (guests, expectedMessage) => {
  expect(() => resolveOnTwoHosts(guests)).toThrow(expectedMessage);
});

test.each([
  [/^ *uri1 = .*\n/m, '', 'other-host-missing'],
  [/backend = "libvirt"/, 'backend = "cpg"', 'other-backend'],
])('doctor detects a fence_virtd that falsely reports success: %s', (pattern, replacement, cause) => {
  const lab = resolveOnTwoHosts('a: {}, b: {}');
  const conf = renderFenceVirtConf(scopeLabToHost(lab));
  expect(findVirtdConfigMismatch(scopeLabToHost(lab), conf)).toBeUndefined();
  expect(findVirtdConfigMismatch(scopeLabToHost(lab), conf.replace(pattern, replacement))?.name).toBe(cause);
});
