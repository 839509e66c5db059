import { describe, expect, test } from 'vitest';
import type { ScriptResult } from '../../../../src/experiment/clusters/inspection.ts';
import {
  mergePacemakerReadings,
  readPacemakerGuestState,
} from '../../../../src/experiment/clusters/pacemaker/probes.ts';
import { listUserResources } from '../../../../src/experiment/clusters/pacemaker/resources.ts';
import { describeLiterally } from '../literal-cluster.ts';

const parseResources = (xml: string) =>
  listUserResources(describeLiterally(`<cib><configuration><resources>${xml}</resources></configuration></cib>`));
const primitive = (id: string) => `<primitive id="${id}" class="ocf" provider="p" type="${id}"/>`;
const group = parseResources(`<group id="web">${primitive('one')}${primitive('two')}</group>`);

/**
 * Fakes a guest whose scripts return the result of the first matching pattern. By default, crm_mon fails and units
 * are inactive.
 */
const fakeGuest = (responses: readonly (readonly [RegExp, Partial<ScriptResult>])[], name = 'a') => ({
  name,
  timeoutScale: () => Promise.resolve(1),
  run: (scripts: readonly string[]) =>
    Promise.resolve(
      scripts.map((script) => {
        const [, response] = responses.find(([pattern]) => pattern.test(script)) ?? [];
        return response
          ? { code: 0, stdout: '', stderr: '', ...response }
          : { code: 1, stdout: 'ActiveState=inactive', stderr: '' };
      }),
    ),
});

test.each([
  [0, 0, 'active'],
  [0, 7, 'partly'],
  [7, 5, 'inactive'],
  [7, 1, 'unknown'],
  [0, 124, 'unknown'],
])(
  'probes that return %i and %i on a guest without Pacemaker: the group is %s',
  async (firstCode, secondCode, state) => {
    const guest = fakeGuest([
      [/p\/one monitor/, { code: firstCode }],
      [/p\/two monitor/, { code: secondCode }],
    ]);

    expect(await readPacemakerGuestState(guest, group)).toMatchObject({
      activity: { web: { is: state } },
      out: 'Pacemaker is not running on a',
    });
  },
);

test.each([
  ['are not probed again if the cluster has not acted on their guest', 7, '', 'inactive'],
  ['are probed again if the cluster has started a resource on their guest', 7, 'a', 'active'],
  ['are not probed again if the cluster has started a resource elsewhere', 7, 'b', 'inactive'],
  ['are probed again if their last result was inconclusive', 1, '', 'active'],
])('with a cached reading, agents %s', async (_, code, activeNode, state) => {
  const startedOn = (node: string) => ({
    stdout: `<pacemaker-result><nodes><node name="a" online="true"/></nodes>
      ${node && `<resource id="one" role="Started"><node name="${node}"/></resource>`}</pacemaker-result>`,
  });
  const guest = (view: Partial<ScriptResult>, agentExitCode: number) =>
    fakeGuest([
      [/crm_mon/, view],
      [/ monitor/, { code: agentExitCode }],
    ]);
  const cached = await readPacemakerGuestState(guest(startedOn(''), code), group);

  expect(await readPacemakerGuestState(guest(startedOn(activeNode), 0), group, cached)).toMatchObject({
    activity: { web: { is: state } },
  });
});

test.each([
  ['on an interface', 'iflabel', { stdout: 'eth0@if22  UP  10.0.0.9/24' }, 'active'],
  ['on no interface', 'iflabel', {}, 'inactive'],
  ['only on the loopback interface', 'iflabel', { stdout: 'lo  UNKNOWN  10.0.0.9/32' }, 'inactive'],
  ['that ip cannot read', 'iflabel', { code: 127 }, 'unknown'],
  ['in another namespace, where only its agent finds it,', 'network_namespace', {}, 'active'],
])('an address %s (%s, %j) is %s', async (_, parameter, ipResult, state) => {
  const address =
    parseResources(`<primitive id="ip" class="ocf" provider="heartbeat" type="IPaddr2"><instance_attributes>
    <nvpair name="ip" value="10.0.0.9"/><nvpair name="${parameter}" value="x"/></instance_attributes></primitive>`);
  const guest = fakeGuest([
    [/^ip .* 10.0.0.9$/, ipResult],
    [/IPaddr2 monitor/, { code: 0 }],
  ]);

  expect(await readPacemakerGuestState(guest, address)).toMatchObject({ activity: { ip: { is: state } } });
});

test('a node whose Pacemaker has lost corosync is out of the cluster, so it is not waited for', async () => {
  const guest = fakeGuest([[/show .* pacemaker$/, { stdout: 'ActiveState=active' }]]);

  expect(await readPacemakerGuestState(guest, [])).toMatchObject({ out: 'corosync is not running on a' });
});

test('a unit’s state is unknown if systemd cannot report it', async () => {
  const unit = parseResources('<primitive id="web" class="systemd" type="httpd"/>');

  expect(await readPacemakerGuestState(fakeGuest([[/httpd/, { code: 1, stderr: 'no bus' }]]), unit)).toMatchObject({
    activity: { web: { is: 'unknown', why: 'no bus' } },
  });
});

test.each([
  ['S_IDLE', false],
  ['S_TRANSITION_ENGINE', true],
])('a cluster whose controller is in %s is busy: %s', async (state, isBusy) => {
  const stdout = `<pacemaker-result><summary><current_dc name="a" with_quorum="true"/></summary>
    <nodes><node name="a" online="true"/><node name="b" online="false" unclean="true"/></nodes></pacemaker-result>`;
  const reading = await readPacemakerGuestState(
    fakeGuest([
      [/crm_mon/, { stdout }],
      [/crmadmin/, { stdout: state }],
    ]),
    [],
  );

  expect(
    mergePacemakerReadings(new Map([['a', reading]]), { nodes: ['a', 'b'], guests: ['a', 'b'] }, []),
  ).toMatchObject({
    isBusy,
    lost: ['b'],
    unclean: ['b'],
  });
});

describe('a promotable resource that started at 06:00:00', () => {
  const promotable = '<meta_attributes><nvpair name="promotable" value="true"/></meta_attributes>';
  const resources = parseResources(`<clone id="db-clone">${promotable}${primitive('db')}</clone>`);
  const defaults = { now: '06:00:20', runsOn: 'a', peerRole: 'Unpromoted', quorum: true, isPeerUnclean: false };

  /** Reads guest a, whose agent would say that it is the primary. */
  function readGuest(overrides: Partial<typeof defaults>) {
    const { now, runsOn, peerRole, quorum, isPeerUnclean } = { ...defaults, ...overrides };
    const stdout = `<pacemaker-result>
      <summary><current_dc name="a" with_quorum="${quorum}"/><last_update time="Sat Jan  2 ${now} 2027"/></summary>
      <nodes><node name="a" online="true"/><node name="b" online="true" unclean="${isPeerUnclean}"/></nodes>
      <resources><clone id="db-clone" multi_state="true">
        <resource id="db" role="Unpromoted" managed="true"><node name="${runsOn}"/></resource>
        <resource id="db" role="${peerRole}" managed="true"><node name="b"/></resource>
      </clone></resources>
      <node_history><resource_history id="db">
        <operation_history task="start" rc="0" last-rc-change="Sat Jan  2 06:00:00 2027"/>
      </resource_history></node_history></pacemaker-result>`;
    const guest = fakeGuest([
      [/crm_mon/, { stdout }],
      [/crmadmin/, { stdout: 'S_IDLE' }],
      [/p\/db monitor/, { code: 8 }],
    ]);
    return readPacemakerGuestState(guest, resources);
  }

  test('is not probed while its agent is choosing a primary, and keeps the cluster busy', async () => {
    expect(await readGuest({})).toMatchObject({
      activity: { 'db-clone': { is: 'unknown' } },
      cluster: { isIdle: false },
    });
  });

  test('is probed on a guest where the cluster does not run it', async () => {
    expect(await readGuest({ runsOn: 'c' })).toMatchObject({ activity: { 'db-clone': { is: 'active' } } });
  });

  test.for<[string, Partial<typeof defaults>]>([
    ['another node is the primary', { peerRole: 'Promoted' }],
    ['it has had a minute to choose', { now: '06:01:00' }],
    ['the node has no quorum', { quorum: false }],
    ['another node has yet to be fenced', { isPeerUnclean: true }],
  ])('is probed if %s, so that a second primary is found', async ([, overrides]) => {
    expect(await readGuest(overrides)).toMatchObject({
      activity: { 'db-clone': { is: 'active' } },
      cluster: { isIdle: true },
    });
  });
});
