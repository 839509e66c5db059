import { expect, test } from 'vitest';
import { parseCrmMon } from '../../../../src/drivers/clusters/pacemaker/crm-mon.ts';
import { listReplicaNodes } from '../../../../src/drivers/clusters/view.ts';

const defaults = {
  roles: ['Unpromoted', 'Unpromoted'],
  attributes: 'managed="true"',
  now: '06:00:20',
  intervalMs: 4000,
};

/** Parses the state of a promotable clone that was started at 06:00:00, with one instance on each of n0, n1, … */
function parseClone(overrides: Partial<typeof defaults>) {
  const { roles, attributes, now, intervalMs } = { ...defaults, ...overrides };
  const instances = roles.map(
    (role, n) => `<resource id="db" role="${role}" ${attributes}><node name="n${n}"/></resource>`,
  );
  return parseCrmMon(`<pacemaker-result>
    <summary><last_update time="Sat Jan  2 ${now} 2027"/></summary>
    <resources><clone id="db-clone" multi_state="true">${instances.join('')}</clone></resources>
    <node_history><node name="n0"><resource_history id="db">
      <operation_history task="start" rc="0" last-rc-change="Sat Jan  2 06:00:00 2027"/>
      <operation_history task="monitor" rc="0" interval="${intervalMs}ms" last-rc-change="Sat Jan  2 06:00:00 2027"/>
    </resource_history></node></node_history>
  </pacemaker-result>`);
}

test.for<[string, Partial<typeof defaults>]>([
  ['has just started', {}],
  ['has had only three slow monitors', { now: '06:01:30', intervalMs: 30_000 }],
])('a promotion is awaited if the clone %s', ([, overrides]) => {
  expect(parseClone(overrides).awaitingPromotion).toEqual(['db']);
});

test.for<[string, Partial<typeof defaults>]>([
  ['has a primary', { roles: ['Promoted', 'Unpromoted'] }],
  ['is stopped', { roles: ['Stopped', 'Stopped'] }],
  ['is unmanaged', { attributes: 'managed="false"' }],
  ['must stay unpromoted', { attributes: 'managed="true" target_role="Unpromoted"' }],
  ['has run for a minute without a primary', { now: '06:01:00' }],
  ['has run for five minutes, however slow its monitor', { now: '06:05:00', intervalMs: 600_000 }],
])('no promotion is awaited if the clone %s', ([, overrides]) => {
  expect(parseClone(overrides).awaitingPromotion).toEqual([]);
});

test.for([
  { roles: ['Unpromoted', 'Promoted', 'Unpromoted'], first: ['n0', 'n2'] },
  { roles: ['Promoted', 'Promoted'], first: [] },
  { roles: ['Unpromoted', 'Unpromoted'], first: [] },
])('with the roles $roles, the nodes to stop first are $first', ({ roles, first }) => {
  expect(listReplicaNodes(parseClone({ roles }))).toEqual(first);
});
