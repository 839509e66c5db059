import { expect, test } from 'vitest';
import { listStartOrderEdits, listPlacementEdits } from '../../../../src/experiment/clusters/pacemaker/edits.ts';
import { listUserResources } from '../../../../src/experiment/clusters/pacemaker/resources.ts';
import { describeLiterally } from '../literal-cluster.ts';
import { parseXml } from '../../../../src/formats/xml.ts';

const cib = `<cib><configuration><resources>
  <group id="site"><primitive id="web"/><primitive id="files"/></group>
  <primitive id="address"><meta_attributes>
    <nvpair id="p" name="resource-stickiness" value="9"/></meta_attributes></primitive>
</resources><constraints>
  <rsc_colocation id="near" rsc="address" rsc-role="Promoted" with-rsc="site" score="5"/>
  <rsc_location id="not-b" rsc="site" node="b" score="-INFINITY"/>
</constraints></configuration>
<status><node_state uname="b">
  <instance_attributes><nvpair name="standby" value="on"/></instance_attributes>
</node_state></status>
</cib>`;
const resources = listUserResources(describeLiterally(cib));
const placementEdits = listPlacementEdits(
  cib,
  resources,
  [{ id: 'address', state: 'runs', isSingle: true, with: 'site' }],
  ['site'],
);
const orderEdits = listStartOrderEdits(cib, resources);

test('the smallest edits come first, and none removes a colocation or changes the status', () => {
  expect(placementEdits.map(({ message }) => message)).toEqual([
    'set score=INFINITY in near',
    'remove rsc-role from near',
    'add the constraint <rsc_colocation id="address-with-site" rsc="address" with-rsc="site" score="INFINITY"/>',
    'remove resource-stickiness=9 from address',
    'replace the node and score in not-b with the rule "score=50 #uname ne b"',
    'remove the constraint not-b',
  ]);
  expect(placementEdits[1]?.cib).toBe(cib.replace(' rsc-role="Promoted"', ''));
});

test('delays a primitive by moving it to the end of its group or ordering it after its partner', () => {
  expect(orderEdits.filter(({ primitive }) => primitive === 'web').map(({ message }) => message)).toEqual([
    'move web to the end of group site',
    'add the constraint <rsc_order id="address-then-site" first="address" then="site"/>',
  ]);
  expect(orderEdits[0]?.cib).toContain('<group id="site"><primitive id="files"/><primitive id="web"/></group>');
});

test.for([...placementEdits, ...orderEdits])('$message changes the CIB', ({ cib: edited }) => {
  expect(edited).not.toBe(cib);
  expect(parseXml(edited, 'cib', 'the CIB').name).toBe('cib');
});

const meta = (name: string, value: string) =>
  `<meta_attributes><nvpair name="${name}" value="${value}"/></meta_attributes>`;
const disabled = (id: string, attributes = '') =>
  `<primitive id="${id}" ${attributes}>${meta('target-role', 'Stopped')}</primitive>`;
const ban = (id: string, target = 'rsc="web"') => `<rsc_location id="${id}" ${target} node="b" score="-INFINITY"/>`;
const relaxedBan = ['set node=a and score=50 in l', 'remove the constraint l'];

/** Lists the edits for `web` in a cluster that also has unrelated resources and a fence device. */
function listEditsForWeb(constraints: string, web = '<primitive id="web"/>', sections = '') {
  const xml = `<cib><configuration><nodes><node uname="a"/><node uname="b"/></nodes>
    <resources>${web}<primitive id="ip"/>${disabled('other')}${disabled('ipmi', 'class="stonith"')}
      <master id="db"><primitive id="sql"/></master></resources>
    <constraints>${constraints}</constraints><tags><tag id="tag"><obj_ref id="web"/></tag></tags>${sections}
  </configuration></cib>`;
  const all = listUserResources(describeLiterally(xml));
  return listPlacementEdits(xml, all, [], ['web']).map(({ message }) => message);
}

test.each([
  ['a leftover ban', ban('l') + ban('cli-ban-web'), ['remove the constraint cli-ban-web', ...relaxedBan]],
  ['a ban by tag', ban('l', 'rsc="tag"'), relaxedBan],
  ['a ban by pattern', ban('l', 'rsc-pattern="^w"'), relaxedBan],
  ['bans of other resources', ban('cli-ban-other', 'rsc="other"') + ban('l', 'rsc="ipmi"'), []],
  ['a dependency on a fence device', '<rsc_order id="o" first="ipmi" then="web"/>', []],
  [
    'an anti-colocation',
    '<rsc_colocation id="c" rsc="web" with-rsc="other" score="-INFINITY"/>',
    ['set score=-50 in c', 'remove the constraint c'],
  ],
  [
    'a promotable partner',
    `<rsc_colocation id="c" rsc="web" with-rsc="db" score="INFINITY"/>${ban('l', 'rsc="db"')}`,
    ['set with-rsc-role=Promoted in c', ...relaxedBan],
  ],
  [
    'a disabled prerequisite',
    '<rsc_order id="o" first="other" then="web"/>',
    ['remove target-role=Stopped from other', 'set kind=Optional in o', 'remove the constraint o'],
  ],
  [
    'a non-sequential set',
    `<rsc_colocation id="c" score="INFINITY"><resource_set id="s" sequential="false">
      <resource_ref id="ip"/><resource_ref id="web"/></resource_set></rsc_colocation>`,
    ['set sequential=true in s', 'remove sequential from s'],
  ],
])('edits keep the user’s intent with %s', (_, constraints, expected) => {
  expect(listEditsForWeb(constraints)).toEqual(expected);
});

test('inherited settings are edited too, and on-fail is changed before it is removed', () => {
  const web = `<template id="t"><operations><op id="m" name="monitor" on-fail="block"/></operations></template>
    <primitive id="web" template="t"/>`;

  expect(listEditsForWeb('', web, `<rsc_defaults>${meta('is-managed', 'false')}</rsc_defaults>`)).toEqual([
    'set on-fail=restart in m',
    'remove is-managed=false from rsc_defaults',
    'remove on-fail from m',
  ]);
});
