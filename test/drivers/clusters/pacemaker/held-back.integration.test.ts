import { expect, test } from 'vitest';
import { readCib } from '../../../../src/drivers/clusters/pacemaker/cib.ts';
import { readPacemakerState } from '../../../../src/drivers/clusters/pacemaker/crm-mon.ts';
import { readBlockedResources } from '../../../../src/drivers/clusters/pacemaker/diagnosis/held-back.ts';
import { assertDefined } from '../../../../src/util/assert-defined.ts';
import { type CibSections, createClusterInFile, dummyXml, metaXml, nodeNames, ruleXml } from './cluster-in-file.ts';

const web = dummyXml('web');
const off = dummyXml('off', metaXml('target-role=Stopped'));
const promotable = (meta = '') => `<clone id="c">${metaXml(`promotable=true ${meta}`)}${web}</clone>`;
const onEveryNode = (attributes: string, prefix = 'on') =>
  nodeNames.map((node) => `<rsc_location id="${prefix}-${node}" node="${node}" ${attributes}/>`).join('');
const ifDisconnected = '<expression attribute="pingd" operation="not_defined"/>';
const ifConnected = '<expression attribute="pingd" operation="defined"/>';
const needsNetwork = (target = 'rsc="web"') =>
  `<rsc_location ${target}>${ruleXml(ifDisconnected, 'score="-INFINITY"')}</rsc_location>`;
const follows = (id: string, other: string, score = 'INFINITY') =>
  `<rsc_colocation rsc="${id}" with-rsc="${other}" score="${score}"/>`;
const defaults = (text: string, rule = '') => `<rsc_defaults>${metaXml(text, rule)}</rsc_defaults>`;
const onlyFor = (type: string) => ruleXml(`<rsc_expression class="ocf" provider="heartbeat" type="${type}"/>`);
const optIn = 'symmetric-cluster=false';
const tag = '<tags><tag id="all"><obj_ref id="web"/></tag></tags>';

/** Says why `web`, which must be inactive, will stay so. */
async function judge(sections: Partial<CibSections>) {
  const { host } = createClusterInFile({ resources: web, ...sections });
  const state = assertDefined(await readPacemakerState(host), 'the state');
  expect((state.promotable.length > 0 ? state.promoted : state.runs).get('web') ?? []).toEqual([]);
  const blocked = await readBlockedResources(host, state, await readCib(host), (id) => id.startsWith('cli-ban-'));
  return { isHeldBack: blocked.heldBack.includes('web'), isUnplaceable: blocked.unplaceable.includes('web') };
}

test.for<[string, Partial<CibSections>]>([
  ['its target-role', { resources: dummyXml('web', metaXml('target-role=stopped')) }],
  ['a default target-role', { others: defaults('target-role=Stopped', onlyFor('Dummy')) }],
  ['an earlier member of its group', { resources: `<group id="g">${off}${web}</group>` }],
  ['bans', { constraints: onEveryNode('rsc="web" score="-INFINITY"') }],
  ['bans of a tag', { constraints: onEveryNode('rsc="all" score="-INFINITY"'), others: tag }],
  ['bans of a pattern', { constraints: onEveryNode('rsc-pattern="^[[:alpha:]]eb" score="-INFINITY"') }],
  ['standby', { nodes: { a: 'standby=on', b: 'standby=on', c: 'standby=on' } }],
  ['a ticket', { constraints: '<rsc_ticket rsc="web" ticket="site"/>' }],
  ['the lack of an opt-in', { properties: optIn }],
  ['a colocation with a disabled resource', { resources: off + web, constraints: follows('web', 'off') }],
  ['an order after a disabled resource', { resources: off + web, constraints: '<rsc_order first="off" then="web"/>' }],
  ['promoted-max', { resources: promotable('promoted-max=0') }],
  ['target-role=Unpromoted', { resources: promotable('target-role=Unpromoted') }],
])('a resource is held back on purpose by %s', async ([, sections]) => {
  expect(await judge(sections)).toEqual({ isHeldBack: true, isUnplaceable: false });
});

test.for<[string, Partial<CibSections>]>([
  ['waits for a node attribute', { constraints: needsNetwork() }],
  [
    'is opted in by a pattern, and waits for an attribute',
    { properties: optIn, constraints: onEveryNode('rsc-pattern="web" score="10"') + needsNetwork('rsc-pattern="web"') },
  ],
  [
    'is opted in by a tag, and waits for an attribute',
    { properties: optIn, constraints: onEveryNode('rsc="all" score="10"') + needsNetwork('rsc="all"'), others: tag },
  ],
  [
    'is opted in only where an attribute is set',
    { properties: optIn, constraints: `<rsc_location rsc="web">${ruleXml(ifConnected)}</rsc_location>` },
  ],
  [
    'overrides a default target-role',
    {
      resources: dummyXml('web', metaXml('target-role=Started')),
      constraints: needsNetwork(),
      others: defaults('target-role=Stopped'),
    },
  ],
  [
    'is not the kind that a default stops',
    { constraints: needsNetwork(), others: defaults('target-role=Stopped', onlyFor('Filesystem')) },
  ],
  ['has leftover bans', { constraints: onEveryNode('rsc="web" score="-INFINITY"', 'cli-ban') }],
  [
    'is followed by a disabled resource, but does not depend on it',
    { resources: off + web, constraints: follows('off', 'web') + needsNetwork() },
  ],
  ['has no promotion score', { resources: promotable() }],
  [
    'has no promotion score, and runs only on a remote node',
    {
      remoteNode: 'far',
      resources: `<primitive id="far" class="ocf" provider="pacemaker" type="remote"/>${promotable()}`,
      constraints: onEveryNode('rsc="c" score="-INFINITY"'),
    },
  ],
  ['overrides a default promoted-max', { resources: promotable('promoted-max=1'), others: defaults('promoted-max=0') }],
])('a resource may yet start if it %s', async ([, sections]) => {
  expect(await judge(sections)).toEqual({ isHeldBack: false, isUnplaceable: false });
});

test('a resource that must avoid a clone that runs everywhere is unplaceable, but not on purpose', async () => {
  const resources = `<clone id="c">${dummyXml('all')}</clone>${web}`;

  const result = await judge({ resources, constraints: follows('web', 'c', '-INFINITY') });

  expect(result).toEqual({ isHeldBack: false, isUnplaceable: true });
});
