import { describe, expect, test } from 'vitest';
import { getDrivers } from '../../src/drivers/index.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { listGuestNics, getEgressSettings } from '../../src/config/networks.ts';
import type { Lab } from '../../src/config/lab.ts';
import { filterLabToNodes } from '../../src/config/nodes.ts';
import { assertDefined } from '../../src/util/assert-defined.ts';

const parseWithNetworks = (networks: string, guests = '{molly: {}, frederick: {}}') =>
  parseLab(`hypervisor: kvm\nguests: ${guests}\nnetworks: ${networks}\n`, 'lab.yaml');
const getGuestFile = (config: Lab, path: string) => {
  const { cluster, system } = getDrivers(config);
  const files = [
    ...system.identity(config, config.guests[0] as Lab['guests'][number]),
    ...assertDefined(cluster.guestFiles?.(filterLabToNodes(config)), 'the files'),
  ];
  const found = files.find((file) => file.path === path);
  return found && 'text' in found ? found.text : undefined;
};

describe('a lab with two networks', () => {
  const lab = parseWithNetworks('{lan: {cluster: true}, ring: {cluster: true}}');

  test('gives each guest a NIC on each network, with the same host number', () => {
    const nics = lab.guests.map((guest) =>
      listGuestNics(lab, guest).map(({ network, mac, address }) => `${network.bridge} ${mac} ${address}`),
    );
    expect(nics).toEqual([
      ['lab-c0a84d00 00:16:3e:00:cf:fe 192.168.77.11', 'lab-c0a84e00 06:16:3e:00:cf:fe 192.168.78.11'],
      ['lab-c0a84d00 00:16:3e:00:cf:ff 192.168.77.12', 'lab-c0a84e00 06:16:3e:00:cf:ff 192.168.78.12'],
    ]);
  });

  test('has two links in corosync.conf', () => {
    const conf = getGuestFile(lab, '/etc/corosync/corosync.conf');
    expect(conf).toMatch(/ring0_addr: 192.168.77.11\n +ring1_addr: 192.168.78.11\n/);
    expect(conf).toContain('linknumber: 1');
  });

  test('uses the first network for external traffic', () => {
    expect(getEgressSettings(lab)).toMatchObject({ gateway: { network: { name: 'lan' }, address: '192.168.77.1' } });
    expect(getGuestFile(lab, '/etc/systemd/network/10-cluster-lab-ring.network')).not.toContain('Gateway');
  });
});

test('the gateway and DNS servers come from lab.yaml', () => {
  const lab = parseWithNetworks('{lan: {}, san: {subnet: 10.1.0.0/16, gateway: 10.1.0.254, dns: [10.1.0.3, 9.9.9.9]}}');
  expect(getEgressSettings(lab)).toMatchObject({ gateway: { address: '10.1.0.254' }, dns: ['10.1.0.3', '9.9.9.9'] });
  expect(getGuestFile(lab, '/etc/systemd/network/10-cluster-lab-san.network')).toContain('Gateway=10.1.0.254\n');
  expect(getGuestFile(lab, '/etc/resolv.conf')).toContain('nameserver 10.1.0.3\nnameserver 9.9.9.9\n');
});

test('no guest is assigned a host number that an additional network uses', () => {
  const [molly] = parseWithNetworks('{lan: {}, san: {address: 192.168.78.11}}').guests;
  expect(molly?.address).toBe('192.168.77.12');
});

test.each([
  ['{}', 'lab.yaml:3:11: networks: found an empty mapping, expected a mapping of 1 to 8 networks'],
  ['{a: {cluster: false}}', 'lab.yaml:3:25: networks.a.cluster: must be true for at least one network'],
  [
    '{a: {}, b: {subnet: 192.168.0.0/16}}',
    'lab.yaml:3:31: networks.b.subnet: 192.168.0.0/16 overlaps the subnet of network "a"',
  ],
  [
    '{a: {}, b: {subnet: 10.0.0.0/28}}',
    'networks.b.subnet: 10.0.0.0/28 must be at least as large as the subnet of network "a"',
  ],
  ['{a: {bridge: br0}, b: {bridge: br0}}', 'networks.b.bridge: bridge br0 is already used by another network'],
  ['{a: {gateway: 10.0.0.1}}', 'networks.a.gateway: found "10.0.0.1", expected an address in 192.168.77.0/24'],
  ['{a: {gateway: 192.168.77.9}, b: {gateway: 192.168.78.9}}', 'only one network can have a gateway'],
  ['{a: {}, b: {mac: "00:16:3e:00:00:00"}}', 'networks.b.mac: can be set only on the first network ("a")'],
  ['{a: {}}\nnetwork: {}', 'lab.yaml:4:1: network: cannot be combined with "networks"'],
  ['{a: {}, b: {}}\nhypervisor: xen', 'remove "networks", or change the hypervisor from "xen" to "kvm"'],
])('rejects networks: %s', (networks, expectedMessage) => {
  const text = `guests: {molly: {}}\nname: x\nnetworks: ${networks}\n`;
  const parse = () => parseLab(networks.includes('hypervisor') ? text : `${text}hypervisor: kvm\n`, 'lab.yaml');
  expect(parse).toThrow(expectedMessage);
});
