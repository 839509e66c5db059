import { expect, test } from 'vitest';
import { renderFencingCibConfig } from '../../../src/drivers/clusters/pacemaker/resource-file/desired-resources.ts';
import { diagnoseFenceDevice, formatFenceCommand } from '../../../src/drivers/fencing/fencing-driver.ts';
import { getDrivers, listFencingDrivers } from '../../../src/drivers/index.ts';
import { parseLab } from '../../../src/labs/parse-lab.ts';
import type { Guest } from '../../../src/config/lab.ts';
import { getLocalMachine } from '../../../src/places/sandbox/machines.ts';
import { createResolver } from '../../lab-resolver.ts';

const guests = 'guests: {molly: {}, frederick: {}}\n';
const buildLab = (fencing: string) => parseLab(`${guests}hypervisor: kvm\nfencing: {${fencing}}`, 'lab.yaml');

test('each guest has a dedicated BMC with an address at the end of the subnet', () => {
  const lab = buildLab('device: ipmi');
  const [agent] = getDrivers(lab).fencing.agents(lab);
  expect(lab.guests.map((guest) => agent.options(lab, guest))).toMatchObject([
    { ip: '192.168.77.253', lanplus: true, cipher: 3 },
    { ip: '192.168.77.252' },
  ]);
});

test('guests share a power switch, with the node id as the outlet number', () => {
  const lab = buildLab('device: pdu');
  const [agent] = getDrivers(lab).fencing.agents(lab);
  expect(lab.guests.map((guest) => agent.options(lab, guest))).toMatchObject([
    { ip: '192.168.77.254', pcmk_host_map: 'molly:1' },
    { ip: '192.168.77.254', pcmk_host_map: 'frederick:2' },
  ]);
});

test('the fence command passes its options on stdin, can be run manually and contains no password', () => {
  const lab = buildLab('device: pdu, options: {power_wait: 5}');
  const request = getDrivers(lab).fencing.request(lab, lab.guests[1] as Guest, 'off');
  expect(request.argv).toEqual(['fence_apc_snmp']);
  expect(formatFenceCommand(request)).toBe(
    "printf '%s\\n' ip=192.168.77.254 username=admin " +
      "'password_script=sha256sum /etc/cluster/fence_xvm.key | cut -c 1-16' snmp_version=3 snmp_auth_prot=SHA " +
      'snmp_sec_level=authNoPriv plug=2 power_wait=5 action=off | fence_apc_snmp',
  );
});

test('the cluster falls back to the second device if the first fails', () => {
  const lab = buildLab('device: [ipmi, pdu]');
  const xml = renderFencingCibConfig(lab, getDrivers(lab).fencing.agents(lab));
  const levels = [...xml.matchAll(/<fencing-level .*target="(\S+)" index="(\d)" devices="(\S+)"/g)];
  expect(levels.map(([, ...level]) => level.join(' '))).toEqual([
    'molly 1 fence-molly',
    'frederick 1 fence-frederick',
    'molly 2 fence-molly_2',
    'frederick 2 fence-frederick_2',
  ]);
  expect(listFencingDrivers(lab).map(({ name }) => name)).toEqual(['ipmi', 'pdu']);
});

test('two devices each claim their host resources, and `lab fault` finds the one it can disrupt', () => {
  for (const devices of ['[ipmi, xvm]', '[xvm, ipmi]']) {
    const lab = buildLab(`device: ${devices}`);
    const { fencing } = getDrivers(lab);
    const { daemonPid, misbehaviour } = fencing;
    const claims = fencing.claims(lab).map(({ what }) => what);
    expect(claims.sort()).toEqual(['the fence devices (ipmi) in 192.168.77.0/24', 'the port 1229 of fence_virtd']);
    expect(daemonPid?.(lab)).toContain('fence_virtd');
    expect(misbehaviour?.kinds).toHaveProperty('dead');
  }
});

test('deduplicates a device that is listed twice', () => {
  expect(buildLab('device: [ipmi, pdu, ipmi]').fencing.device).toEqual(['ipmi', 'pdu']);
});

test('a custom agent replaces the default and is copied to the guests', () => {
  const lab = buildLab('device: redfish, agent: ./agents/fence_mine');
  expect(getDrivers(lab).fencing.agents(lab)[0].name).toBe('fence_mine');
  expect(lab.guests[0]?.setup?.files).toMatchObject([{ to: '/usr/sbin/fence_mine', isProgram: true }]);
});

test('a custom agent works with the default device', () => {
  const lab = buildLab('agent: ./fence_mine, options: {debug: true}');
  const [agent] = getDrivers(lab).fencing.agents(lab);
  expect(agent.name).toBe('fence_mine');
  expect(agent.options(lab, lab.guests[0] as Guest)).toMatchObject({ ipport: 1229, debug: true });
});

test('sbd uses the quorum disk even with three guests', () => {
  const lab = parseLab('guests: {a: , b: , c: }\nhypervisor: kvm\nfencing: {device: sbd}', 'lab.yaml');
  expect(lab.cluster.tieBreaker).toMatchObject({ name: 'quorum' });
  const [agent] = getDrivers(lab).fencing.agents(lab);
  expect(agent.options(lab, lab.guests[0] as Guest)).toMatchObject({ devices: '/dev/vdb', pcmk_host_map: 'a:a' });
});

test.each([
  ['fencing: {device: ilo}', /fencing.device: found "ilo", expected one of xvm, ipmi/],
  ['fencing: {device: []}', /fencing.device/],
  ['fencing: {device: ipmi}\nnetwork: {bridge: br0}', /network.bridge: cannot be set with fence device "ipmi"/],
  ['fencing: {agent: ./mine}', /fencing.agent: found "\.\/mine", expected a path to a fence agent/],
  [
    'fencing: {options: {power_wait: [5]}}',
    /fencing.options.power_wait: found a list, expected a string, a number, true or false/,
  ],
  ['fencing: {device: sbd}\ndisks: {shared: {size: 1G}}', /disks.quorum/],
])('rejects %j', (text, message) => {
  expect(() => parseLab(`${guests}hypervisor: kvm\n${text}`, 'lab.yaml')).toThrow(message);
});

test('a guest cannot use a fence device’s address', () => {
  const text = 'guests: {molly: {}, frederick: {address: 192.168.77.253}}\nhypervisor: kvm\nfencing: {device: ipmi}';
  expect(() => parseLab(text, 'lab.yaml')).toThrow(/this address is already used by molly's fence device/);
});

test('rejects single-host power devices in a two-host lab', () => {
  const resolveLab = createResolver(`${guests}hypervisor: kvm\nfencing: {device: pdu}`, 'lab.yaml');
  expect(() => resolveLab({ machine: getLocalMachine(), hosts: 2 })).toThrow(
    /"pdu" is not supported in a multi-host lab/,
  );
});

test.each([
  [{ code: 0, stdout: 'Status: ON' }, undefined],
  [{ code: 2, stdout: 'Status: OFF' }, 'device-lies'],
  [{ code: 1, stderr: 'Connection timed out\n\n' }, 'device-fails'],
  [{ code: 127, stderr: 'fence_ipmilan: not found' }, 'agent-missing'],
])('%j means %s', (overrides, name) => {
  const [from, at] = buildLab('device: ipmi').guests as [Guest, Guest];
  const result = { argv: ['fence_ipmilan'] as const, stdout: '', stderr: '', ...overrides };
  expect(diagnoseFenceDevice(result, { from, at })?.name).toBe(name);
  expect(diagnoseFenceDevice(result, { from, at }, 'late')?.name).toBe('device-misbehaves');
});
