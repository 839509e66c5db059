import { expect, test } from 'vitest';
import { filterLabToNodes } from '../../../../src/config/nodes.ts';
import { parseCrmMon } from '../../../../src/drivers/clusters/pacemaker/crm-mon.ts';
import { findUnusableLevels, hasFencingLevels } from '../../../../src/drivers/clusters/pacemaker/fencing/levels.ts';
import {
  findWrongHostEntry,
  listPlacedFenceDevices,
} from '../../../../src/drivers/clusters/pacemaker/fencing/unusable-device.ts';
import { listFenceTargets } from '../../../../src/drivers/clusters/pacemaker/fencing/user-devices.ts';
import { findWrongFenceTarget } from '../../../../src/drivers/clusters/pacemaker/fencing/wrong-target.ts';
import { createResourceFileSource } from '../../../../src/drivers/clusters/pacemaker/resource-file/source.ts';
import { getDrivers } from '../../../../src/drivers/index.ts';
import { parseXml, renderXmlElement as xml } from '../../../../src/formats/xml.ts';
import { parseLab } from '../../../../src/labs/parse-lab.ts';

function createLab(fencing: string, text = '') {
  const yaml = `hypervisor: kvm\nguests: [db1, db2]\nstorage: none\nfencing: {${fencing}}`;
  const resources = { path: '/own', name: 'own', text: () => text, mode: () => 0o644 };
  const lab = { ...filterLabToNodes(parseLab(yaml, 'lab.yaml')), resources };
  return { lab, agents: getDrivers(lab).fencing.agents(lab) };
}

const renderAttributes = (id: string, values: Readonly<Record<string, string>>) =>
  xml(
    'instance_attributes',
    { id },
    Object.entries(values).map(([name, value]) => xml('nvpair', { id: `${id}-${name}`, name, value })),
  );
const renderDevice = (type: string, options: Readonly<Record<string, string>>) =>
  xml('resources', {}, [xml('primitive', { id: 'power', class: 'stonith', type }, [renderAttributes('p', options)])]);
const parseConfiguration = (content: string) =>
  parseXml(`<configuration>${content}</configuration>`, 'configuration', 'x');
const state = parseCrmMon(
  '<pacemaker-result><nodes><node name="db1" id="1"/><node name="db2" id="2"/></nodes></pacemaker-result>',
);

test.each([
  ['pcmk_host_list', 'DB1', ['db1']],
  ['pcmk_host_list', 'Db1,dB2', ['db1', 'db2']],
  ['pcmk_host_list', 'db10', []],
  ['pcmk_host_map', 'DB1=1;DB2:2,3', ['db1', 'db2']],
  ['pcmk_host_map', 'DB1:1,db2', ['db1']],
  ['hostname', 'DB2', ['db2']],
  ['hostlist', 'DB1 DB2', ['db1', 'db2']],
])('a device with %s=%s fences %j', (option, value, expected) => {
  const targets = listFenceTargets(createLab('').lab, { id: 'd', agent: 'a', options: [[option, value]], start: 0 });
  expect(targets.map(({ name }) => name)).toEqual(expected);
});

test('an export with upper-case node names keeps its nodes, and its device is replaced', () => {
  const nodes = xml('nodes', {}, [xml('node', { id: 1, uname: 'DB1' }, [renderAttributes('n', { rack: '1' })])]);
  const device = renderDevice('fence_ipmilan', { ip: '198.51.100.1', pcmk_host_list: 'DB1' });
  const { lab, agents } = createLab('replace: true', `<configuration>${nodes}${device}</configuration>`);

  const configuration = createResourceFileSource(lab, agents).known?.configuration;

  expect(configuration).toMatch(/uname="db1">[^]*name="rack"/);
  expect(configuration).toContain('name="pcmk_host_map" value="db1:db1"');
});

test.each([
  ['DB1', undefined],
  ['DBB1', 'replace DBB1 with db1 in the host list of power'],
])('the host list %s needs the fix: %s', (hosts, fix) => {
  const devices = listPlacedFenceDevices(parseConfiguration(renderDevice('x', { pcmk_host_list: hosts })), state);
  const causes = devices.map((device) => findWrongHostEntry(device, { node: 'db1', peers: ['db2'], state }));
  expect(devices).toMatchObject([{ targets: ['db1'] }]);
  expect(causes[0]?.fix.message).toBe(fix);
});

test.each([
  ['xvm', 'DB1:db1;DB2:db2', undefined],
  ['xvm', 'DB1:db2;DB2:db1', 'DB1:db1;DB2:db2'],
  ['xvm', 'DB1:DB1', 'DB1:db1'],
  ['xvm', 'db1:db1;DB1:db2', 'db1:db1;DB1:db1'],
  ['pdu', 'DB1=1', undefined],
  ['pdu', 'DB1=2;db2:2', 'db1:1;db2:2'],
])('the %s host map %s is corrected to %s', (device, map, corrected) => {
  const { lab, agents } = createLab(`device: ${device}`);
  const configuration = parseConfiguration(renderDevice(agents[0].name, { pcmk_host_map: map }));
  const cause = findWrongFenceTarget(lab, agents, configuration, 'db1', ['power']);
  expect(cause?.fix.command).toEqual(corrected && expect.stringContaining(corrected));
});

const nodes = xml('nodes', {}, [
  xml('node', { uname: 'db1' }, [renderAttributes('a', { rack: 'a' })]),
  xml('node', { uname: 'db2' }, [renderAttributes('b', { rack: 'b' })]),
]);
const parseLevels = (...levels: readonly string[]) =>
  parseConfiguration(
    `${nodes}<fencing-topology>${levels.map((level) => `<fencing-level ${level}/>`).join('')}</fencing-topology>`,
  );

test.each([
  ['target="DB1"', true],
  ['target="db"', false],
  ['target-pattern="db[0-9]"', true],
  ['target-pattern="db[[:digit:]]"', true],
  ['target-pattern="DB1"', false],
  ['target-pattern="db\\d"', false],
  ['target-pattern="*"', false],
  ['target-attribute="rack" target-value="a"', true],
  ['target-attribute="rack" target-value="A"', false],
  ['target-attribute="rack" target-value="b"', false],
])('a level with %s applies to db1: %s', (level, applies) => {
  expect(hasFencingLevels(parseLevels(level), 'db1')).toBe(applies);
});

test('levels that name a node hide those that match it otherwise', () => {
  const configuration = parseLevels('target="db1" devices="wrong"', 'target-pattern="db" devices="good"');
  expect(findUnusableLevels(configuration, state, 'db1', ['good'])?.name).toBe('fencing-wrong-target');
  expect(findUnusableLevels(configuration, state, 'db2', ['good'])).toBeUndefined();
});
