import { describe, expect, test } from 'vitest';
import { parseCibWithStatus, listUserResources } from '../../../src/experiment/clusters/pacemaker/resources.ts';
import { selectResources } from '../../../src/experiment/check/select-resources.ts';
import { findMainProcess } from '../../../src/experiment/check/agents/processes.ts';
import { assertDefined } from '../../../src/util/assert-defined.ts';

const primitive = (id: string, inner = '') =>
  `<primitive id="${id}" class="ocf" provider="heartbeat" type="T">${inner}</primitive>`;
const renderNvpairs = (kind: string, values: Readonly<Record<string, string>>) =>
  `<${kind}>${Object.entries(values)
    .map(([name, value]) => `<nvpair name="${name}" value="${value}"/>`)
    .join('')}</${kind}>`;

/** Builds a two-node cluster. `state` is extra crm_mon output. */
const buildCluster = (resources: string, extraConfig = '', state = '') =>
  parseCibWithStatus(
    `<cib crm_feature_set="3.16.1"><configuration><resources>${resources}</resources>` +
      `${extraConfig}</configuration></cib>`,
    `<pacemaker-result><nodes><node name="a"/><node name="b"/></nodes>${state}</pacemaker-result>`,
  );

function getAgent(resources: string, extraConfig = '') {
  const { agent } = assertDefined(
    listUserResources(buildCluster(resources, extraConfig))[0]?.primitives[0],
    'a primitive',
  );
  if (typeof agent !== 'object') throw new Error(agent);
  return agent;
}

describe('lab calls an agent as Pacemaker does', () => {
  test('with resource and template parameters, and the operation’s timeout or the default', () => {
    const inherited = renderNvpairs('instance_attributes', { a: '1', b: '1' });
    const template = `<template id="t" class="ocf" provider="p" type="T">${inherited}</template>`;
    const overrides =
      renderNvpairs('instance_attributes', { b: '2' }) + '<operations><op name="stop" timeout="2min"/></operations>';
    const defaults = `<op_defaults>${renderNvpairs('meta_attributes', { timeout: '45' })}</op_defaults>`;

    const agent = getAgent(`${template}<primitive id="web" template="t">${overrides}</primitive>`, defaults);

    expect(agent.call('stop', 'a')).toMatchObject({
      argv: ['/usr/lib/ocf/resource.d/p/T', 'stop'],
      env: {
        OCF_RESKEY_a: '1',
        OCF_RESKEY_b: '2',
        OCF_RESOURCE_INSTANCE: 'web',
        OCF_RESKEY_CRM_meta_timeout: '120000',
      },
      timeoutMs: 120_000,
    });
    expect(agent.call('probe', 'a')).toMatchObject({ env: { OCF_RESKEY_CRM_meta_interval: '0' }, timeoutMs: 45_000 });
  });

  test('with promotable clone limits under both their old and new names', () => {
    const agent = getAgent(
      `<clone id="c">${renderNvpairs('meta_attributes', { promotable: 'yes' })}${primitive('db')}</clone>`,
    );

    expect(agent.call('start', 'a').env).toMatchObject({
      OCF_RESKEY_CRM_meta_clone_max: '2',
      OCF_RESKEY_CRM_meta_master_max: '1',
      OCF_RESKEY_CRM_meta_promoted_max: '1',
    });
  });

  test('or not at all if its parameters depend on a rule', () => {
    expect(() => getAgent(primitive('web', '<instance_attributes><rule/></instance_attributes>'))).toThrow('rules');
  });
});

describe('configuration parsing', () => {
  const web = `<group id="web">${primitive('address')}${primitive('nginx')}</group>`;

  test('counts a ban but not a preference', () => {
    const bans =
      '<bans><ban id="no-b" resource="nginx" node="b" weight="-1000000"/>' +
      '<ban id="rather" resource="web" node="a" weight="-5"/></bans>';

    expect(listUserResources(buildCluster(web, '', bans))).toMatchObject([
      { id: 'web', isSingle: true, banned: ['b'] },
    ]);
  });

  test('fence devices and lab’s shared disk are not user resources', () => {
    const state = '<resource id="bmc" resource_agent="stonith:fence_ipmilan"/>';

    const record = '<crm_config><nvpair name="lab-storage" value="dlm-clone dlm"/></crm_config>';

    expect(listUserResources(buildCluster(primitive('bmc') + primitive('dlm'), record, state))).toEqual([]);
    expect(listUserResources(buildCluster(primitive('dlm')))).toMatchObject([{ id: 'dlm' }]);
  });

  test('a primitive selects its group for cluster scenarios but only itself for agent scenarios', () => {
    const resources = listUserResources(buildCluster(web + primitive('other')));

    expect(selectResources(resources, ['nginx'])).toMatchObject([{ resource: { id: 'web' }, primitives: ['nginx'] }]);
    expect(() => selectResources([], [])).toThrow('the cluster has no user-defined resources');
  });
});

test.each([
  ['nginx', ['nginx 1', 'worker 0', 'worker 0']],
  ['mariadbd', ['runuser 1', 'sh 0', 'mariadbd 1']],
  ['sh', ['sh 1', 'sleep 0']],
])('the main process is %s', (name, lines) => {
  // The first process is an orphan. For the others, the number is the parent's index.
  const processes = lines.map((line, n) => {
    const [processName = '', parent] = line.split(' ');
    return { pid: 100 + n, parent: n === 0 ? 1 : 100 + Number(parent), name: processName, state: 'S' };
  });

  expect(findMainProcess(processes)?.name).toBe(name);
});
