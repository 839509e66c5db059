import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { buildRecipeChapters } from '../../recipes/index.ts';
import { filterLabToNodes } from '../../src/config/nodes.ts';
import { renderUserConfiguration } from '../../src/drivers/clusters/pacemaker/resource-file/user-configuration.ts';
import { renderManagedCibConfig } from '../../src/drivers/clusters/pacemaker/resource-file/desired-resources.ts';
import { parseDhcpReservations } from '../../src/drivers/hypervisors/libvirt/dhcp.ts';
import { getDrivers } from '../../src/drivers/index.ts';
import { detectAddressConflict } from '../../src/drivers/checks/addresses.ts';
import { InvalidInputError } from '../../src/model/errors.ts';
import type { HostReaders } from '../../src/model/step.ts';
import { createTempDirectory } from '../cli/process.ts';
import { allHypervisors, tryResolveLab, buildLabConfig } from './lab-files.ts';
import { getOuterSandboxLab } from '../../src/places/sandbox/outer-lab.ts';

/*
 * lab accepts the names, IDs and addresses that the real software does. Generated ones never collide with the
 * user's.
 */

function resolveWithKeys(keys: Record<string, unknown>, hypervisor = 'kvm', file?: string) {
  const lab = tryResolveLab(buildLabConfig(keys), hypervisor, file);
  if (lab instanceof InvalidInputError) throw lab;
  return lab;
}

const findDuplicates = (values: readonly string[]) => values.filter((value, n) => values.indexOf(value) < n);
const listIds = (xml: string) => [...xml.matchAll(/<(?!resource_ref)\w+ id="([^"]+)"/g)].map(([, id = '']) => id);

/** Names from Pacemaker's scheduler tests, and names that lab uses internally. */
const guests = [
  '407888-db1',
  '18node1',
  'sles_12',
  'DB.Example.com',
  'xen',
  'lolcats',
  'box',
  'lab',
  'shared',
  'cluster',
];
const mollyPrefixedNames = [
  'molly-monitor',
  'molly-level',
  'molly_2',
  'molly-not-on-molly',
  'molly-instance_attributes',
];

const acceptedConfigs: readonly Record<string, unknown>[] = [
  ...[...guests, ...mollyPrefixedNames].map((name) => ({ guests: ['molly', name] })),
  ...['xen', 'molly', 'dom0', 'host', '1', 'a-cluster-with-a-rather-long_nam'].map((name) => ({ name })),
  { 'guests.molly.nodeId': 65_535 },
  { 'network.bridge': '10g.100' },
  { 'network.subnet': '10.0.0.0/8', 'guests.molly.address': '10.0.1.0', 'guests.frederick.address': '10.0.0.255' },
];

test.for(acceptedConfigs)('lab accepts %j with every hypervisor and generates no duplicate IDs or steps', (keys) => {
  for (const hypervisor of allHypervisors) {
    const hasSecondDevice = hypervisor === 'kvm' && 'guests' in keys;
    const lab = resolveWithKeys({ ...keys, 'fencing.device': hasSecondDevice ? ['xvm', 'ipmi'] : 'xvm' }, hypervisor);

    getOuterSandboxLab(lab);

    expect(findDuplicates(listIds(renderManagedCibConfig(lab, getDrivers(lab).fencing.agents(lab))))).toEqual([]);
    expect(findDuplicates(buildRecipeChapters(lab).flatMap(({ steps }) => steps.map(({ id }) => id)))).toEqual([]);
  }
});

test.for([
  [{ guests: ['17'] }, 'virsh, xl and ssh cannot mistake for a number, IP address or UUID'],
  [{ guests: ['10.0.0.1'] }, 'virsh, xl and ssh cannot mistake for a number, IP address or UUID'],
  [
    { guests: ['8d1a8210-69de-4c55-8cf8-deb2356fc7b2'] },
    'virsh, xl and ssh cannot mistake for a number, IP address or UUID',
  ],
  [{ guests: ['host'] }, 'a name that is not reserved'],
  [{ guests: ['a_b', 'a-b'] }, 'hostname a-b is already used by a_b'],
  [{ guests: { default_trixie: { image: { install: { debian: 'trixie' } } } } }, 'is already used by another OS image'],
  [{ 'guests.molly.nodeId': 256, 'fencing.device': 'ipmi' }, 'ipmi device is numbered by node ID'],
] as const)('lab explains why it rejects %j', ([keys, reason]) => {
  expect(() => resolveWithKeys(keys)).toThrow(reason);
});

const dummy = (id: string, inner = '') =>
  `<primitive id="${id}" class="ocf" provider="heartbeat" type="Dummy">${inner}</primitive>`;
const parameter = (name: string) =>
  `<instance_attributes id="p"><nvpair id="p-1" name="${name}" value="x"/></instance_attributes>`;

test.for([
  '<primitive id="fence-molly" class="stonith" type="fence_xvm"/>',
  dummy('fence-molly'),
  dummy('fence-molly-monitor'),
  dummy('web', parameter('cluster-name')),
  dummy('web', parameter('lab-mode')),
])('the resource file keeps %s alongside everything that lab generates', (resource) => {
  const file = join(createTempDirectory(), 'lab.yaml');
  writeFileSync(join(file, '../own.xml'), `<configuration><resources>${resource}</resources></configuration>`);
  for (const hypervisor of allHypervisors) {
    const lab = filterLabToNodes(resolveWithKeys({ 'cluster.resources': 'own.xml' }, hypervisor, file));
    const agents = getDrivers(lab).fencing.agents(lab);

    const userIds = listIds(renderUserConfiguration(lab, agents));

    expect(userIds).toEqual(expect.arrayContaining(listIds(resource)));
    expect(listIds(renderManagedCibConfig(lab, agents)).filter((id) => listIds(resource).includes(id))).toEqual([]);
  }
});

test("lab rejects an address that libvirt's DHCP server holds for a stopped VM", async () => {
  const xml = `<dhcp><host mac='52:54:00:AA:bb:01' name='db' ip='192.168.77.11'/>
    <host name='web' ip='192.168.77.30'/></dhcp>`;
  const leases = ' 2026-12-29 21:00:00   52:54:00:aa:bb:02   ipv4   192.168.77.40/24   saved   -\n';
  const host = { read: (argv: readonly string[]) => Promise.resolve({ argv, code: 1, stdout: '', stderr: '' }) };
  const findConflict = async (address: string) => {
    const lab = resolveWithKeys({
      'network.bridge': 'virbr0',
      'guests.molly.address': address,
      'guests.frederick.address': '192.168.77.99',
    });
    const isOff = () => Promise.resolve(false);
    return (
      await detectAddressConflict({ host } as unknown as HostReaders, lab, isOff, parseDhcpReservations(xml, leases))
    )?.message;
  };

  expect(await findConflict('192.168.77.11')).toMatch(
    /has reserved molly's address 192.168.77.11 for 52:54:00:aa:bb:01$/,
  );
  expect(await findConflict('192.168.77.30')).toMatch(/for web$/);
  expect(await findConflict('192.168.77.40')).toMatch(/for 52:54:00:aa:bb:02$/);
  expect(await findConflict('192.168.77.50')).toBeUndefined();
});
