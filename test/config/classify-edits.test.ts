import { expect, test } from 'vitest';
import { classifyEdits, describeEdit, type GuestStates } from '../../src/config/classify-edits.ts';
import { editRules } from '../../src/config/schema/edit-effects.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { assertDefined } from '../../src/util/assert-defined.ts';
import { allKeys, findEditRule } from '../reference/keys.ts';
import { tryParseLabConfig } from '../../src/drivers/lab-schema.ts';

const both = ['molly', 'frederick'];
const toVersion = (text: string) => ({
  lab: parseLab(text, 'lab.yaml'),
  config: assertDefined(tryParseLabConfig(text), text),
});
const describeEdits = (before: string, after: string, states: GuestStates = { created: both, running: both }) =>
  classifyEdits(toVersion(before), toVersion(after)).map((edit) => describeEdit(edit, states));

test('every lab.yaml key declares the effect of editing it, and every declaration belongs to a key', () => {
  const keys = allKeys.map(([key]) => key);
  const hasChildren = (key: string) => keys.some((other) => other.startsWith(`${key}.`));

  expect(keys.filter((key) => !hasChildren(key) && !findEditRule(key))).toEqual([]);
  expect(Object.keys(editRules).filter((key) => !keys.includes(key) && !hasChildren(key))).toEqual([]);
});

test.each(['colour', 'guests.NAME.colour', 'network.mtu', 'cluster.colour'])(
  'a new key %s inherits no effect',
  (key) => {
    expect(findEditRule(key)).toBeUndefined();
  },
);

test.each([
  'guests: { molly: { memory: 512M, address: 192.168.77.11, nodeId: 1 }, frederick: {} }',
  'networks: { other: { subnet: 192.168.77.0/24, address: 192.168.77.1, cluster: true } }',
  'image: { size: 10240M, install: { debian: bookworm } }',
  'disks: { quorum: { size: 10M }, shared: { size: 10G, target: vdc } }',
  '{ cluster: { stack: pacemaker }, storage: { directory: /shared }, system: debian }',
])('spelling out the defaults is not an edit: %s', (text) => {
  expect(describeEdits('{}', text)).toEqual([]);
});

test.each([
  ['fencing: { port: 1230 }', 'fencing.port: 1229 → 1230 (applies in place)'],
  ['fencing: { options: { password: hunter2 } }', 'fencing.options: changed (applies in place)'],
  ['guests: [molly, frederick, rei]', 'guests.rei: added (applies in place)'],
  ['network: { subnet: 10.9.0.0/24 }', 'network.subnet: 192.168.77.0/24 → 10.9.0.0/24 (requires a guest restart)'],
  ['proxy: http://proxy:3142', 'proxy: unset → http://proxy:3142 (existing guests keep the old value until a rebuild)'],
  ['image: { size: 20G }', 'image.size: 10G → 20G (requires rebuilding the lab)'],
])('the edit %s is described with its effect', (text, description) => {
  expect(describeEdits('{}', text)[0]).toBe(description);
});

test("a guest's edit is blocked only while that guest is running", () => {
  const edited = 'guests: { molly: { memory: 1G }, frederick: {} }';

  expect(describeEdits('{}', edited, { created: both, running: ['frederick'] })).toEqual([
    'guests.molly.memory: 512M → 1G (applies when the guests start)',
  ]);
});

test('a mistyped image path can be corrected as long as no guest has been created', () => {
  const [edit] = describeEdits('image: { path: /typo/default.img }', '{}', { created: [], running: [] });

  expect(edit).toMatch(/^image.path: .*applies when the guests start/);
});

test('a different OS needs a rebuild once the base image is installed, even if no guest exists yet', () => {
  const [edit] = describeEdits('{}', 'image: { install: { debian: trixie } }', {
    created: [],
    running: [],
    hasBaseImage: true,
  });

  expect(edit).toBe('image.install: bookworm → trixie (requires rebuilding the lab)');
});

test.each([
  ['xvm', 'ipmi', 'requires rebuilding the lab'],
  ['ipmi', 'xvm', 'requires rebuilding the lab'],
  ['ipmi', '[redfish, pdu]', 'applies in place'],
  ['[xvm, ipmi]', 'ipmi', 'applies in place; reverting it later requires rebuilding the lab'],
])('changing fencing.device from %s to %s depends on the agents in the image', (before, after, effect) => {
  const withDevice = (device: string) => `hypervisor: kvm\nfencing: { device: ${device} }`;

  expect(describeEdits(withDevice(before), withDevice(after))).toEqual([`fencing.device: changed (${effect})`]);
});
