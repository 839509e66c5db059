import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { buildClusterChapters } from '../../../../recipes/pacemaker/index.ts';
import { parseLab } from '../../../../src/labs/parse-lab.ts';
import { filterLabToNodes } from '../../../../src/config/nodes.ts';
import { decodeText } from '../../../../src/model/change.ts';
import { type Step, listChapterSteps, type Task } from '../../../../src/model/step.ts';

const exported = readFileSync(new URL('export.xml', import.meta.url), 'utf8');

/**
 * Returns what lab would write to a guest for a resource file.
 * @param extraYaml - extra lab.yaml lines
 */
function renderGuestInput(text: string, extraYaml = '', onUserHosts = false): string {
  const resources = { path: '/own', name: 'own', text: () => text, mode: () => 0o644 };
  const lab = {
    ...filterLabToNodes(parseLab(`hypervisor: kvm\nguests: {db1: {}, db2: {}}\n${extraYaml}`, 'lab.yaml')),
    resources,
    hasSharedHosts: onUserHosts,
  };
  const applied = listChapterSteps(buildClusterChapters([], lab)).find(({ id }) => id === 'resources.applied');
  const changes = (applied as Step<Task>).expectedChanges ?? [];
  return changes.map((change) => (change.is === 'file' ? decodeText(change.after) : '')).join('');
}

const renderAttributes = (id: string, options: Readonly<Record<string, string>>) => {
  const pairs = Object.entries(options).map(
    ([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`,
  );
  return `<instance_attributes id="${id}">${pairs.join('')}</instance_attributes>`;
};
const renderDevice = (type: string, options = {}) =>
  `<primitive id="power" class="stonith" type="${type}">${renderAttributes('p', options)}</primitive>`;
const renderFile = (resources: string) => `<configuration><resources>${resources}</resources></configuration>`;
const replaceSetting = 'fencing: {replace: true}';

test('rejects an export, locates each external fence device and offers to replace it', () => {
  const message = expect.stringMatching(
    new RegExp(
      /^own:18:7: fence device bmc-db1 \(fence_ipmilan\) points to 10\.99\.0\.11, .*\n/.source +
        /.*set fencing\.replace to true in lab\.yaml\n/.source +
        /own:30:7: .*bmc-db2.*\n.*\n/.source +
        /own:41:7: .*vcenter/.source,
    ),
  );
  expect(() => renderGuestInput(exported)).toThrow(expect.objectContaining({ exitCode: 2, message }));
});

const bmcCredentials = { ip: '10.99.0.12', password: 'hunter2' };

const externalDevices = {
  'a cloud agent': renderDevice('fence_aws', { secret_key: 'hunter2' }),
  'an unknown agent': renderDevice('external/vcenter', { VI_SERVER: 'vcenter' }),
  'a BMC with a hostname': renderDevice('fence_ilo4', { ipaddr: 'db2-ilo', passwd: 'hunter2' }),
  'a BMC with IPv6': renderDevice('fence_redfish', { ip: 'fd00::12' }),
  'a URL': renderDevice('fence_dummy', { url: 'https://ada:hunter2@10.99.0.12/' }),
  'fence_xvm for other hosts': renderDevice('fence_xvm', { multicast_address: '225.0.1.12' }),
  'a template':
    `<template id="t" class="stonith" type="fence_ipmilan">${renderAttributes('s', bmcCredentials)}</template>` +
    '<primitive id="power" template="t"/>',
  'options inherited from its group':
    `<group id="g">${renderAttributes('s', bmcCredentials)}` +
    `${renderDevice('fence_ipmilan', { ip: 'db1' })}</group>`,
};

test.each(Object.entries(externalDevices))(
  'an external fence device is rejected or completely replaced: %s',
  (_, xml) => {
    expect(() => renderGuestInput(renderFile(xml))).toThrow(/^(?![^]*hunter2)own:1:\d+: fence device power /);
    expect(renderGuestInput(renderFile(xml), replaceSetting)).toContain(
      '<primitive id="power" class="stonith" type="fence_xvm">',
    );
    expect(renderGuestInput(renderFile(xml), replaceSetting)).not.toMatch(
      /hunter2|10\.99|fd00|db2-ilo|225\.0\.1|vcenter/,
    );
  },
);

test('a device whose address is unused in the lab’s subnet is accepted, and replaced on request', () => {
  const file = renderFile(renderDevice('fence_ipmilan', { ip: '192.168.77.201', password: 'hunter2' }));

  expect(renderGuestInput(file)).toContain('type="fence_ipmilan"');
  expect(renderGuestInput(file, replaceSetting)).toContain('<primitive id="power" class="stonith" type="fence_xvm">');
  expect(renderGuestInput(file, replaceSetting)).not.toMatch(/hunter2|77\.201/);
});

test.each([
  ['fence_xvm', {}, ''],
  ['fence_sbd', { devices: '/dev/vdb' }, ''],
  ['fence_scsi', {}, ''],
  ['fence_virsh', { ip: '192.168.77.1' }, ''],
  ['fence_ipmilan', { ip: '192.168.77.12' }, ''],
  ['fence_virsh', { ip: 'db1' }, ''],
  ['fence_mine', {}, 'setup: {files: [{from: mine, to: /usr/sbin/fence_mine}]}'],
])('a fence device inside the lab is unchanged: %s', (type, options, extraYaml) => {
  for (const yaml of [extraYaml, `${extraYaml}\n${replaceSetting}`])
    expect(renderGuestInput(renderFile(renderDevice(type, options)), yaml)).toContain(
      `<primitive id="power" class="stonith" type="${type}">`,
    );
});

test('on the user’s hosts, an address in the guest subnet is external', () => {
  const bmc = renderFile(renderDevice('fence_ipmilan', { ip: '192.168.77.253' }));
  expect(() => renderGuestInput(bmc, '', true)).toThrow('points to 192.168.77.253');
});

test('a replaced device keeps only its id, nodes, delay, constraints and levels', () => {
  const cib = renderGuestInput(exported, replaceSetting);
  expect(cib).toContain('id="bmc-db1-instance_attributes-pcmk_delay_base" name="pcmk_delay_base" value="7s"');
  expect(cib).toContain('id="bmc-db2-instance_attributes-pcmk_host_map" name="pcmk_host_map" value="db2:db2"');
  expect(cib).toContain('id="vcenter-instance_attributes-pcmk_host_map" name="pcmk_host_map" value="db1:db1;db2:db2"');
  expect(cib).toContain('<rsc_location id="bmc-db2-not-on-db2" rsc="bmc-db2"');
  expect(cib).toContain('<fencing-level id="level-db2-2" target="db2" index="2" devices="vcenter"/>');
  expect(cib).not.toMatch(/hunter2|10\.99|production|ipmilan|watchdog/);
});

test('a replacement uses the device type in lab.yaml, or the next type if it covers several nodes', () => {
  const cib = renderGuestInput(exported, 'fencing: {device: [ipmi, pdu], replace: true}');
  expect(cib).toContain('id="bmc-db2-instance_attributes-ip" name="ip" value="192.168.77.252"');
  expect(cib).toContain('id="vcenter-instance_attributes-pcmk_host_map" name="pcmk_host_map" value="db1:1;db2:2"');
});

test('reports the location of a device that cannot be replaced', () => {
  expect(() => renderGuestInput(exported, 'fencing: {device: ipmi, replace: true}')).toThrow(
    /^own:41:7: .* vcenter targets multiple nodes/,
  );
  const unknownTarget = renderFile(renderDevice('fence_aws', { pcmk_host_list: 'db3' }));
  expect(() => renderGuestInput(unknownTarget, replaceSetting)).toThrow(
    /^own:1:\d+: .* power does not target any guest/,
  );
});

test.each([
  ['pcs', 'true\npcs stonith create power fence_ipmilan ip=10.99.0.12 password=hunter2'],
  ['pcs with a cloud agent', 'true\npcs -f cib stonith create power fence_aws region=eu'],
  ['pcs with a variable', 'BMC=10.99.0.12\npcs stonith create power fence_ipmilan ip="$BMC"'],
  ['a pcs export', 'true\npcs stonith create --no-default-ops --force -- power fence_xvm \\\n  ip=10.99.0.12;'],
  [
    'crm configure show',
    'node 1: db1\nprimitive power stonith:external/ipmi \\\n\tparams hostname=db1 ipaddr=10.99.0.12',
  ],
  ['a crm command', 'true\ncrm configure primitive power stonith:fence_azure_arm'],
  ['cibadmin', `true\ncibadmin -C -o resources -X '${renderDevice('fence_ipmilan', bmcCredentials)}'`],
])('commands with an external fence device are rejected before they run unless it is replaced: %s', (_, script) => {
  expect(() => renderGuestInput(script)).toThrow(
    /^own:2:\d+: fence device power .*\n.*set fencing\.replace to true in lab\.yaml/,
  );
  expect(() => renderGuestInput(script, replaceSetting)).not.toThrow();
});

test.each([
  'pcs stonith create power fence_ipmilan ip="192.168.77.253" && pcs resource create vip IPaddr2 ip=10.0.0.1',
  'crm configure primitive power stonith:fence_sbd',
  '# pcs stonith create power fence_aws\npcs resource create web Dummy',
  `cibadmin -C -o resources -X '${renderDevice('fence_ipmilan', { ip: 'db1' })}'`,
])('commands with fence devices inside the lab are accepted: %s', (script) => {
  expect(() => renderGuestInput(script)).not.toThrow();
});

test('fencing.options cannot redirect the lab’s device to another machine', () => {
  expect(() => renderGuestInput('', 'fencing: {device: ipmi, options: {ip: 10.99.0.12}}')).toThrow(
    /^lab\.yaml:3:39: fencing\.options\.ip: 10\.99\.0\.12 is outside the lab/,
  );
});
