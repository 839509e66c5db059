import { expect, onTestFinished, test, vi } from 'vitest';
import {
  describeMissingState,
  parseCrmMon,
  waitForIdleChange,
} from '../../../../src/drivers/clusters/pacemaker/crm-mon.ts';
import { applyChange } from '../../../../src/engine/apply.ts';
import type { Argv, Host } from '../../../../src/model/host.ts';

test.each([
  ['counts as online if an administrator put it there', 'false', ['frederick'], ['frederick']],
  ['is ignored while it is still joining the cluster', 'true', [], []],
])('a node in standby %s', (_, pending, standby, online) => {
  const node = `<node name="frederick" online="true" standby="true" pending="${pending}" unclean="false"/>`;
  const state = parseCrmMon(`<pacemaker-result><nodes>${node}</nodes></pacemaker-result>`);
  expect(state).toMatchObject({ standby, online });
});

test.each([
  ['pending', ['frederick']],
  ['success', []],
])('a rejoined node is unclean until fencing completes: %s', (status, unclean) => {
  const node = '<node name="frederick" online="true" unclean="false"/>';
  const event = `<fence_event action="reboot" target="frederick" status="${status}"/>`;
  const xml = `<pacemaker-result><nodes>${node}</nodes><fence_history>${event}</fence_history></pacemaker-result>`;
  expect(parseCrmMon(xml)).toMatchObject({ unclean });
});

test('the fencing history has each node’s last successful fencing', () => {
  const events = [
    'action="reboot" target="a" status="success" completed="2027-01-02 10:00:07Z"',
    'action="reboot" target="a" status="success" completed="2027-01-02 09:00:00Z"',
    'action="reboot" target="b" status="failed" completed="2027-01-02 10:00:00Z"',
    'action="on" target="c" status="success" completed="2027-01-02 10:00:00Z"',
  ].map((attributes) => `<fence_event ${attributes}/>`);

  const state = parseCrmMon(`<pacemaker-result><fence_history>${events.join('')}</fence_history></pacemaker-result>`);

  expect(state.fencedAt).toEqual({ a: '2027-01-02 10:00:07Z' });
});

/** Renders a stopped resource as crm_mon reports it in Pacemaker 2.1.5. */
const stopped = (id: string, attributes = '') =>
  `<resource id="${id}" role="Stopped" managed="true" blocked="false" failed="false" ${attributes}/>`;
const parseStatus = (resources: string, extraXml = '') =>
  parseCrmMon(`<pacemaker-result><resources>${resources}</resources>${extraXml}</pacemaker-result>`);
const failure = (operation: string) =>
  `<failures><failure op_key="${operation}" node="a" exitstatus="error" exitreason="no podman"/></failures>`;

test('a stopped resource without failures is not broken', () =>
  expect(parseStatus(stopped('geodb'))).toMatchObject({ broken: [] }));

test.each([
  ['a resource', 'web', stopped('web'), 'web_start_0'],
  [
    'a container in a bundle',
    'web-podman-0',
    `<bundle id="web"><replica id="0">${stopped('web-podman-0')}</replica></bundle>`,
    'web-podman-0_start_0',
  ],
  ['the last member of a group', 'db', `<group id="g">${stopped('db')}</group>`, 'db_monitor_10000'],
  [
    'one instance of a clone',
    'db',
    `<clone id="c"><resource id="db:0" role="Started"><node name="b"/></resource>${stopped('db:1')}</clone>`,
    'db:1_migrate_to_0',
  ],
])('%s that failed is broken', (_, id, resources, operation) => {
  const state = parseStatus(resources, failure(operation));
  expect(state).toMatchObject({ broken: [id], failed: [`${operation} on a: no podman`] });
});

test('a resource whose program is not installed is broken even if crm_mon lists no failure', () => {
  const probe = '<operation_history task="probe" rc="5" rc_text="not installed"/>';
  const lvmHistory = `<resource_history id="lvm">${probe}</resource_history>`;
  const history = `<node_history><node name="a">${lvmHistory}</node></node_history>`;
  expect(parseStatus(stopped('lvm'), history)).toMatchObject({ broken: ['lvm'], failed: ['lvm: not installed'] });
});

test.each([
  ['it is disabled', stopped('web', 'target_role="Stopped"')],
  ['it is in maintenance mode', stopped('web').replace('managed="true"', 'managed="false"')],
])('a previously failed resource is not broken if %s', (_, resource) =>
  expect(parseStatus(resource, failure('web_monitor_10000'))).toMatchObject({ broken: [] }),
);

test('a resource that failed on one node but is running on another is not broken', () => {
  const moved = '<resource id="web" role="Started" managed="true"><node name="b"/></resource>';
  expect(parseStatus(moved, failure('web_start_0'))).toMatchObject({ broken: [] });
});

test.each([
  ['a group', `<group id="all">${stopped('ip')}${stopped('web')}</group>`, ['ip', 'web']],
  ['a clone', `<clone id="all">${stopped('db:0')}${stopped('db:1')}</clone>`, ['db']],
  [
    'a clone of a group',
    `<clone id="all"><group id="g:0">${stopped('ip:0')}${stopped('web:0')}</group></clone>`,
    ['ip', 'web'],
  ],
  [
    'a bundle',
    `<bundle id="all"><replica id="0">${stopped('db-podman-0')}${stopped('db')}</replica></bundle>`,
    ['db-podman-0', 'db'],
  ],
])('%s has a name and resources', (_, resources, ids) => expect(parseStatus(resources).groups.get('all')).toEqual(ids));

/** Renders the crm_mon history of a resource that has failed on a node. */
const renderFailCount = (id: string, count: number) =>
  `<node_history><node name="a"><resource_history id="${id}" fail-count="${count}"/></node></node_history>`;

test.each([
  ['repeatedly', 26, 'web_demote_0 on a: no podman (26 times)'],
  ['once', 1, 'web_demote_0 on a: no podman'],
  ['permanently', 1_000_000, 'web_demote_0 on a: no podman'],
])('a resource that failed %s', (_, count, text) => {
  expect(parseStatus(stopped('web'), failure('web_demote_0') + renderFailCount('web', count)).failed).toEqual([text]);
});

/**
 * Waits for a cluster that becomes idle after the last poll.
 * @param counts - the resource's fail count at each poll
 */
async function waitForBusyCluster(counts: readonly number[]) {
  const remaining = [...counts];
  const messages: string[] = [];
  const buildResult = (argv: Argv, code: number, stdout = '') => ({ argv, code, stdout, stderr: '', timedOut: false });
  const host = {
    name: 'molly',
    read: async (argv: Argv) => {
      if (argv[0] === 'crmadmin') return buildResult(argv, 0, remaining.length > 0 ? 'S_TRANSITION_ENGINE' : 'S_IDLE');
      if (argv[0] === 'crm_simulate') return buildResult(argv, 0);
      const count = remaining.shift() ?? 0;
      const failed = count > 0 ? failure('web_demote_0') + renderFailCount('web', count) : '';
      return buildResult(argv, 0, `<pacemaker-result>${failed}</pacemaker-result>`);
    },
  } as unknown as Host;
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const waiting = applyChange(waitForIdleChange, host, (text) => messages.push(text)).then(() => undefined, String);
  await vi.runAllTimersAsync();
  return { messages, error: await waiting };
}

test('waits for an idle controller that has not yet seen a change', async () => {
  const plans = ['Transition Summary:\n  * Start      web     ( a )\n', 'Transition Summary:\n'];
  const getOutput = ([program]: Argv) => {
    if (program === 'crm_simulate') return plans.shift();
    return program === 'crmadmin' ? 'S_IDLE' : '<pacemaker-result/>';
  };
  const host = { read: async (argv: Argv) => ({ code: 0, stdout: getOutput(argv) }) } as unknown as Host;

  await applyChange(waitForIdleChange, host, () => {});

  expect(plans).toEqual([]);
});

test('Ctrl-C ends the wait for the cluster to settle', async () => {
  const host = { read: async () => ({ code: 0, stdout: '<pacemaker-result/>' }) } as unknown as Host;
  const signal = AbortSignal.abort(new Error('interrupted'));

  await expect(applyChange(waitForIdleChange, host, () => {}, { signal })).rejects.toThrow('interrupted');
});

test('reports failures while waiting and gives up at a resource’s third failure', async () => {
  const { messages, error } = await waitForBusyCluster([4, 5, 6, 7, 8]);
  expect(messages.slice(1)).toEqual([5, 6, 7].map((count) => `web_demote_0 on a: no podman (${count} times)`));
  expect(error).toContain('web keeps failing: web_demote_0 on a: no podman (7 times)');
});

test.each([
  ['older failures', [9, 9, 9, 9]],
  ['a failed start that Pacemaker does not retry', [0, 1_000_000, 1_000_000]],
  ['a failure that was cleared manually', [9, 0, 1, 2]],
])('keeps waiting after %s', async (_, counts) => expect((await waitForBusyCluster(counts)).error).toBeUndefined());

const startedOnB = '<resource id="db" role="Started" managed="true"><node name="b"/></resource>';
const historyOnA = (attributes: string, operations = '') =>
  `<node_history><node name="a"><resource_history id="db" ${attributes}>${operations}</resource_history>` +
  '</node></node_history>';
const probe = (code: number) => historyOnA('', `<operation_history task="probe" rc="${code}"/>`);
const ban = (resource: string) => `<bans><ban resource="${resource}" node="a" promoted-only="false"/></bans>`;

test.each([
  ['its probe had insufficient privileges', probe(4), true],
  ['its program is not installed', probe(5), true],
  ['its start failed', historyOnA('fail-count="1000000" migration-threshold="1000000"'), true],
  ['it reached its threshold', historyOnA('fail-count="2" migration-threshold="2"'), true],
  ['it failed once', historyOnA('fail-count="1" migration-threshold="1000000"'), false],
  ['its probe found it stopped', probe(7), false],
  ['a constraint already bans it from the node', probe(5) + ban('db'), false],
  ['a constraint bans its group from the node', probe(5) + ban('all'), false],
])('detects whether a resource is barred from its spare node: %s', (_, extraXml, isBarred) => {
  const { barred } = parseStatus(`<group id="all">${startedOnB}</group>`, extraXml);
  expect(barred).toEqual(isBarred ? [{ resource: 'db', guest: 'a' }] : []);
});

test.each([
  ['instance &amp;quot;db&amp;quot; isn&amp;apos;t &amp;lt;up&amp;gt;', `instance "db" isn't <up>`],
  ['caf&amp;#233;&amp;#x0A;closed', 'café closed'],
  ['&quot;a&quot; &amp; b &amp;c;', '"a" & b &c;'],
  ['&amp;amp;lt;', '&lt;'],
])('decodes the exit reason %s', (escaped, reason) => {
  const { failed } = parseStatus('', failure('db_stop_0').replace('no podman', escaped));
  expect(failed).toEqual([`db_stop_0 on a: ${reason}`]);
});

test('a stopped resource is not changing merely because its failed monitor is still shown as pending', () => {
  const resources = stopped('db', 'pending="Monitoring"') + stopped('web', 'pending="Notifying"');

  expect(parseStatus(resources).changing).toEqual(['web']);
});

test.each([
  ['inactive', 'Pacemaker is no longer running on molly; the node may have been fenced'],
  ['active', 'Pacemaker is not responding on molly'],
])('if crm_mon fails while the unit is %s, a wait says: %s', async (state, message) => {
  const read = (argv: Argv) => Promise.resolve({ argv, code: 0, stdout: `ActiveState=${state}\n`, stderr: '' });
  const host: Partial<Host> = { name: 'molly', read };

  expect(await describeMissingState(host as Host)).toBe(message);
});
