import { expect, test } from 'vitest';
import type { Lab } from '../../../../src/config/lab.ts';
import { readResourceMeta } from '../../../../src/experiment/clusters/pacemaker/resource-meta.ts';
import { listUserResources, readCibWithStatus } from '../../../../src/experiment/clusters/pacemaker/resources.ts';
import { findConfigRisks } from '../../../../src/experiment/clusters/pacemaker/risks.ts';
import { assertDefined } from '../../../../src/util/assert-defined.ts';
import {
  type CibSections,
  createClusterInFile,
  dummyXml,
  metaXml,
  pairsXml,
  ruleXml,
} from '../../../drivers/clusters/pacemaker/cluster-in-file.ts';

const operations = (...all: readonly string[]) => `<operations>${all.map((op) => `<op ${op}/>`).join('')}</operations>`;
const monitor = (interval: string, rest = '') => operations(`name="monitor" interval="${interval}" ${rest}`);
const onlyFor = (type: string) => ruleXml(`<rsc_expression class="ocf" provider="heartbeat" type="${type}"/>`);
const inSection = (name: string, text: string, rule = '') => `<${name}>${metaXml(text, rule)}</${name}>`;

async function readCluster(sections: CibSections) {
  const { host } = createClusterInFile(sections);
  const cluster = await readCibWithStatus(host);
  const resources = listUserResources(cluster);
  const primitives = resources.flatMap((resource) => resource.primitives);
  return {
    resources,
    primitives,
    getAgent: () => {
      const { agent } = assertDefined(primitives[0], 'a primitive');
      if (typeof agent !== 'object') throw new Error(agent);
      return agent;
    },
    readRisks: async () => {
      const getMeta = await readResourceMeta(host, cluster.text);
      const risks = findConfigRisks({ ...cluster, getMeta }, { cluster: { token: 3000 } } as Lab);
      return risks.map(({ message }) => message).filter((message) => !message.includes('never fenced'));
    },
  };
}

test('a primitive takes its agent and parameters from its template, but its own monitor wins', async () => {
  const inherited = pairsXml('instance_attributes', 'a=1 b=1') + monitor('2s');
  const own = pairsXml('instance_attributes', 'b=2 3rd=x') + monitor('60s');

  const { primitives, getAgent } = await readCluster({
    resources: `<template id="t" class="ocf" provider="heartbeat" type="Filesystem">${inherited}</template>
      <primitive id="web" template="t">${own}</primitive>`,
  });

  expect(primitives).toMatchObject([{ kind: 'filesystem', monitorMs: 60_000 }]);
  expect(getAgent().call('stop', 'b')).toMatchObject({
    argv: ['/usr/lib/ocf/resource.d/heartbeat/Filesystem', 'stop'],
    env: { OCF_RESKEY_a: '1', OCF_RESKEY_b: '2', OCF_RESKEY_3rd: 'x', OCF_RESKEY_CRM_meta_on_node: 'b' },
  });
});

test('defaults apply only where their rules match', async () => {
  const { resources, primitives, getAgent } = await readCluster({
    resources: dummyXml('web', monitor('3s')) + dummyXml('files', monitor('3s'), 'Filesystem'),
    others:
      inSection('rsc_defaults', 'migration-threshold=1', onlyFor('Filesystem')) +
      `<op_defaults>${metaXml('timeout=2s', ruleXml('<op_expression name="monitor"/>'))}
        ${metaXml('on-fail=fence', onlyFor('Filesystem'))}</op_defaults>`,
  });

  expect(primitives.map(({ threshold }) => threshold)).toEqual([undefined, 1]);
  expect(resources.map(({ fencesOnFailure }) => fencesOnFailure)).toEqual([false, true]);
  expect(getAgent().call('monitor', 'a').timeoutMs).toBe(2000);
  expect(getAgent().call('start', 'a').timeoutMs).toBe(20_000);
});

test('values may be spelled in any way that Pacemaker accepts', async () => {
  const { resources, primitives } = await readCluster({
    resources:
      dummyXml('iso', monitor('P0Y0M0DT0H0M10S')) +
      dummyXml('micro', monitor('500000us')) +
      dummyXml('off', monitor('10s', 'enabled="0"')) +
      `<clone id="one">${dummyXml('copy', monitor('10s'))}</clone>`,
    others: inSection('rsc_defaults', 'clone-max=1'),
  });

  expect(primitives.map(({ monitorMs }) => monitorMs)).toEqual([10_000, 500, undefined, 10_000]);
  expect(resources.at(-1)).toMatchObject({ isSingle: true });
});

test('a rule gives each guest its own parameters, also in a resource that is disabled and banned', async () => {
  const inNorth = ruleXml('<expression attribute="site" operation="eq" value="north"/>');
  const sets = pairsXml('instance_attributes', 'ip=10.0.0.1', inNorth, 'score="2"');

  const { getAgent } = await readCluster({
    nodes: { b: 'site=north standby=on' },
    resources: dummyXml(
      'ip',
      sets + pairsXml('instance_attributes', 'ip=10.0.0.2') + metaXml('target-role=Stopped'),
      'IPaddr2',
    ),
    constraints: '<rsc_location rsc="ip" node="b" score="-INFINITY"/>',
  });

  const addresses = ['a', 'b', 'c'].map((guest) => getAgent().call('start', guest).env.OCF_RESKEY_ip);
  expect(addresses).toEqual(['10.0.0.2', '10.0.0.1', '10.0.0.2']);
  expect(getAgent().address).toBeUndefined();
});

test('a promotable clone’s agent gets its limits, and the timeouts of promote and demote', async () => {
  const own = operations(
    'name="promote" interval="0" timeout="2min"',
    'name="monitor" interval="4s" role="Promoted"',
    'name="monitor" interval="9s" role="Unpromoted"',
    'name="monitor" interval="1s" role="Stopped"',
  );

  const { resources, primitives, getAgent } = await readCluster({
    resources: `<clone id="c">${metaXml('promotable=yes notify=on')}${dummyXml('db', own)}</clone>`,
  });

  expect(resources).toMatchObject([{ isPromotable: true, isSingle: true, reactsWithinMs: 19_000 }]);
  expect(primitives).toMatchObject([{ monitorMs: 4000 }]);
  expect(getAgent().call('promote', 'c')).toMatchObject({
    timeoutMs: 120_000,
    env: {
      OCF_RESKEY_CRM_meta_clone_max: '3',
      OCF_RESKEY_CRM_meta_promoted_max: '1',
      OCF_RESKEY_CRM_meta_notify_promote_uname: 'c',
      OCF_RESKEY_CRM_meta_notify_active_uname: ' ',
    },
  });
});

test.for([
  ['180s', '', ['start', 'stop'], 180_000],
  ['180s', operations('name="start" interval="0" timeout="180s"'), ['stop'], 180_000],
  ['60s', '', [], 60_000],
] as const)('with a default timeout of %s and %s, lab’s own applies to %s', async ([value, own, actions, ms]) => {
  const pair = `<nvpair id="op-options-timeout" name="timeout" value="${value}"/>`;

  const { primitives, getAgent } = await readCluster({
    resources: dummyXml('web', own),
    others: `<op_defaults><meta_attributes>${pair}</meta_attributes></op_defaults>`,
  });

  expect(primitives).toMatchObject([{ defaultTimeoutActions: actions }]);
  expect(getAgent().call('stop', 'a')).toMatchObject({ timeoutMs: ms, env: { OCF_RESKEY_CRM_meta_timeout: `${ms}` } });
});

test('a clone without instances is skipped, and an agent with a secret is not called', async () => {
  const { resources, primitives } = await readCluster({
    resources:
      `<clone id="none">${metaXml('clone-max=0')}${dummyXml('never')}</clone>` +
      dummyXml('db', pairsXml('instance_attributes', 'password=lrm://')),
  });

  expect(resources[0]?.skipReason).toBe('none has no instances');
  expect(primitives[1]?.agent).toContain('cibsecret');
});

test('constraints apply through tags, templates and patterns', async () => {
  const { resources, readRisks } = await readCluster({
    properties: 'symmetric-cluster=false',
    resources: `<template id="t" class="ocf" provider="heartbeat" type="Dummy">${monitor('5s')}</template>
      <primitive id="web" template="t"/>${dummyXml('ip', monitor('5s'))}`,
    constraints: `<rsc_location rsc-pattern="^[[:lower:]]+$" node="a" score="0"/>
      <rsc_location rsc="front" node="b" score="0"/><rsc_location rsc="t" node="c" score="0"/>
      <rsc_colocation rsc="front" with-rsc="t" score="INFINITY"/><rsc_order first="web" then="ip"/>`,
    others: '<tags><tag id="front"><obj_ref id="ip"/></tag></tags>',
  });

  expect(resources).toMatchObject([
    { id: 'web', banned: ['b'], partners: ['ip'], colocatedWith: ['ip'] },
    { id: 'ip', banned: ['c'], partners: ['web'], colocatedWith: ['web'] },
  ]);
  expect(await readRisks()).toEqual([]);
});

test.for<[string, string, string, string[]]>([
  ['a default', '', inSection('rsc_defaults', 'requires=nothing'), ['web has requires=nothing']],
  ['a default for other agents', '', inSection('rsc_defaults', 'requires=nothing', onlyFor('Filesystem')), []],
  ['an overridden default', 'multiple-active=stop_start', inSection('rsc_defaults', 'multiple-active=block'), []],
  ['a threshold', 'migration-threshold=2', '', ['without failure-timeout']],
  ['a threshold that expires', 'migration-threshold=2', inSection('rsc_defaults', 'failure-timeout=1h'), []],
  [
    'a default for stops',
    '',
    inSection('op_defaults', 'on-fail=block', ruleXml('<op_expression name="stop"/>')),
    ['the stop operation of web has on-fail=block'],
  ],
])('the risks of %s', async ([, meta, others, expected]) => {
  const group = `<group id="g">${metaXml(meta)}${dummyXml('web', monitor('5s'))}</group>`;

  const { readRisks } = await readCluster({ resources: group, others });

  expect(await readRisks()).toEqual(expected.map((text) => expect.stringContaining(text) as string));
});

test('a unique clone of a group with an init script does not crash the scheduler', async () => {
  const members = `${dummyXml('one')}${dummyXml('two')}<primitive id="script" class="lsb" type="cron"/>`;
  const clone = `<clone id="c">${metaXml('globally-unique=true clone-max=2')}<group id="g">${members}</group></clone>`;
  // The crash needs the second instance to run on the last node.
  const ballast = `<clone id="ballast">${metaXml('clone-max=2')}${dummyXml('weight')}</clone>`;

  const { resources } = await readCluster({ resources: ballast + clone });

  expect(resources.map(({ skipReason }) => skipReason)).toEqual([undefined, undefined]);
});
