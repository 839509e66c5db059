import { describe, expect, test } from 'vitest';
import { listUserResources } from '../../../src/experiment/clusters/pacemaker/resources.ts';
import { describeLiterally } from '../clusters/literal-cluster.ts';
import { selectResources } from '../../../src/experiment/check/select-resources.ts';
import { findMainProcess } from '../../../src/experiment/check/agents/processes.ts';

const primitive = (id: string, inner = '') =>
  `<primitive id="${id}" class="ocf" provider="heartbeat" type="T">${inner}</primitive>`;

/** Builds a two-node cluster. `state` is extra crm_mon output. */
const buildCluster = (resources: string, extraConfig = '', state = '') =>
  describeLiterally(
    `<cib crm_feature_set="3.16.1"><configuration><resources>${resources}</resources>` +
      `${extraConfig}</configuration></cib>`,
    `<pacemaker-result><nodes><node name="a"/><node name="b"/></nodes>${state}</pacemaker-result>`,
  );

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
