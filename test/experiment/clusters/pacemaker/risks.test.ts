import { expect, test } from 'vitest';
import type { Lab } from '../../../../src/config/lab.ts';
import { describeLiterally } from '../literal-cluster.ts';
import { findConfigRisks, findQuorumRisks } from '../../../../src/experiment/clusters/pacemaker/risks.ts';

const renderNvpairs = (kind: string, text: string) =>
  `<${kind}>${text.replace(/(\S+)=(\S+)/g, '<nvpair name="$1" value="$2"/>')}</${kind}>`;
const monitor = '<op name="monitor" interval="5s"/>';
const primitive = (id: string, meta = '', operations = monitor) =>
  `<primitive id="${id}" class="ocf" provider="p" type="T">${renderNvpairs('meta_attributes', meta)}
    <operations>${operations}</operations></primitive>`;
const promotable = (operations: string) =>
  `<clone id="db">${renderNvpairs('meta_attributes', 'promotable=true')}${primitive('sql', '', operations)}</clone>`;

/** Overrides for a well-configured two-node cluster. */
interface Configuration {
  readonly properties?: string;
  readonly resources?: string;
  readonly constraints?: string;
  readonly token?: number;
}

function findRisks({
  properties = 'priority-fencing-delay=5s',
  resources = primitive('web'),
  constraints = '',
  token = 3000,
}: Configuration) {
  const sections = `<crm_config>${renderNvpairs('cluster_property_set', properties)}</crm_config>
    <resources>${resources}</resources>`;
  const cluster = describeLiterally(
    `<cib><configuration>${sections}<constraints>${constraints}</constraints></configuration></cib>`,
    '<pacemaker-result><nodes><node name="a"/><node name="b"/></nodes></pacemaker-result>',
  );
  return findConfigRisks(cluster, { cluster: { token } } as Lab);
}

const ipAndWeb = primitive('ip') + primitive('web');
const ipAndDb = primitive('ip') + promotable('<op name="monitor" interval="4s" role="Promoted"/>');
const colocation = (other: string, attributes = 'score="INFINITY"') =>
  `<rsc_colocation id="c" rsc="ip" with-rsc="${other}" ${attributes}/>`;
const orderAfter = (first: string, attributes = '') => `<rsc_order id="o" first="${first}" then="ip" ${attributes}/>`;
const asPromoted = 'score="INFINITY" with-rsc-role="Promoted"';
const clones = (meta: string) => ({
  resources: `<clone id="base">${primitive('one')}</clone>
    <clone id="ip">${renderNvpairs('meta_attributes', meta)}${primitive('two')}</clone>`,
  constraints: orderAfter('base'),
});
const ping = primitive('gateway').replace('type="T"', 'type="ping"');
const pingRule = '<rsc_location id="l" rsc="web"><rule score-attribute="pingd"/></rsc_location>';
const preference = '<rsc_location id="l" rsc="web" node="a" score="50"/>';

test.each<Configuration>([
  {},
  { properties: 'pcmk_delay_base=a:0s;b:10s' },
  { resources: primitive('web', 'resource-stickiness=100'), constraints: preference },
  { resources: ipAndWeb, constraints: colocation('web') + orderAfter('web') },
  clones('interleave=true'),
  { resources: ping, constraints: pingRule },
  { resources: ipAndDb, constraints: colocation('db', asPromoted) + orderAfter('db', 'first-action="promote"') },
  // The PAF quick start uses this pair of order constraints.
  {
    resources: ipAndDb,
    constraints:
      colocation('db', asPromoted) +
      orderAfter('db', 'first-action="promote" symmetrical="false"') +
      orderAfter('db', 'first-action="demote" then-action="stop" symmetrical="false"').replace('"o"', '"o2"'),
  },
])('a correct configuration has no risks: %#', (configuration) => {
  expect(findRisks(configuration)).toEqual([]);
});

test.each<[string, Configuration]>([
  ['neither node is given priority by a fencing delay', { properties: 'pcmk_delay_base=a:0s;node2:0' }],
  ['stonith-enabled is no', { properties: 'stonith-enabled=no' }],
  ['startup-fencing is false', { properties: 'delay=5 startup-fencing=false' }],
  ['web has requires=nothing', { resources: primitive('web', 'requires=nothing') }],
  ['web has multiple-active=block', { resources: primitive('web', 'multiple-active=block') }],
  ['web has no monitor', { resources: primitive('web', '', '') }],
  ['sql has no monitor operation for the Promoted role', { resources: promotable(monitor) }],
  ['interval of 1 h 30 min', { resources: primitive('web', '', '<op name="monitor" interval="5400s"/>') }],
  ['may go undetected', { resources: primitive('web', '', '<op name="monitor" interval="86400s"/>') }],
  ['after a failed stop', { resources: primitive('web', '', `${monitor}<op name="stop" on-fail="ignore"/>`) }],
  [
    'is not symmetrical',
    { resources: ipAndWeb, constraints: colocation('web') + orderAfter('web', 'symmetrical="false"') },
  ],
  ['location preference for a', { constraints: preference }],
  [
    'constraint cli-ban is left over',
    { constraints: '<rsc_location id="cli-ban" rsc="web" node="a" score="-INFINITY"/>' },
  ],
  ['ip is missing interleave=true', clones('')],
  ['no rule uses the "pingd" attribute set by gateway', { resources: ping }],
  [
    'does not exceed resource-stickiness',
    { resources: ping + primitive('web', 'resource-stickiness=100'), constraints: pingRule },
  ],
  [
    'has a monitor timeout of 2s',
    { resources: primitive('web', '', '<op name="monitor" interval="5s" timeout="2s"/>') },
  ],
  ['the token timeout is 1000 ms', { token: 1000 }],
  ['but have no order constraint', { resources: ipAndWeb, constraints: colocation('web') }],
  ['no colocation constraint keeps', { resources: ipAndWeb, constraints: orderAfter('web') }],
  [
    'has a finite score (100)',
    { resources: ipAndWeb, constraints: colocation('web', 'score="100"') + orderAfter('web') },
  ],
  [
    'is missing with-rsc-role',
    { resources: ipAndDb, constraints: colocation('db') + orderAfter('db', 'first-action="promote"') },
  ],
  ['is missing first-action', { resources: ipAndDb, constraints: colocation('db', asPromoted) + orderAfter('db') }],
])('lab warns once: %s', (expectedText, configuration) => {
  expect(findRisks(configuration).map(({ message }) => message)).toEqual([expect.stringContaining(expectedText)]);
});

test.for([
  { nodes: 2, total: 2, needed: 2, policy: 'stop', message: ['neither "two_node: 1" nor a quorum device'] },
  { nodes: 2, total: 2, needed: 2, policy: 'ignore', message: [] },
  { nodes: 2, total: 2, needed: 1, policy: 'stop', message: [] },
  { nodes: 2, total: 3, needed: 2, policy: 'stop', message: [] },
  { nodes: 3, total: 3, needed: 3, policy: 'stop', message: ['requires all 3 votes'] },
  { nodes: 4, total: 4, needed: 3, policy: 'stop', message: ['both sides lose quorum'] },
  { nodes: 4, total: 5, needed: 3, policy: 'stop', message: [] },
  { nodes: 1, total: 1, needed: 1, policy: 'stop', message: [] },
])('$nodes nodes need $needed of $total votes, with the policy $policy: $message', (testCase) => {
  const propertySet = renderNvpairs('cluster_property_set', `no-quorum-policy=${testCase.policy}`);
  const properties = `<crm_config>${propertySet}</crm_config>`;
  const cluster = describeLiterally(`<cib><configuration>${properties}</configuration></cib>`, '<pacemaker-result/>');
  const lines = {
    Nodes: testCase.nodes,
    'Expected votes': testCase.total,
    'Total votes': testCase.total,
    Quorum: testCase.needed,
  };
  const votes = Object.entries(lines)
    .map(([name, number]) => `${name}:   ${number}  \n`)
    .join('');

  const risks = findQuorumRisks(cluster, votes).map(({ message }) => message);

  expect(risks).toEqual(testCase.message.map((text) => expect.stringContaining(text) as string));
});

const set = (ids: string, attributes = '') =>
  `<resource_set id="s" ${attributes}>${ids.replace(/\w+/g, '<resource_ref id="$&"/>')}</resource_set>`;
const parallel = (ids: string) => set(ids, 'sequential="false"');
const together = (sets: string, score = 'INFINITY') =>
  `<rsc_colocation id="c" score="${score}">${sets}</rsc_colocation>`;
const inTurn = (sets: string, attributes = '') => `<rsc_order id="o" ${attributes}>${sets}</rsc_order>`;
const all = set('files ip web');
const withPrimary = together(set('ip') + set('db', 'role="Promoted"'));
const afterPromotion = inTurn(set('db', 'action="promote"') + set('ip', 'action="start"'));
const findSetRisks = (constraints: string) =>
  findRisks({ resources: ipAndDb + primitive('files') + primitive('web'), constraints });

test.each([
  together(all) + inTurn(parallel('files ip') + set('web')),
  together(parallel('files ip') + set('web')) + inTurn(all),
  together(set('files web ip')) + orderAfter('files') + orderAfter('web'),
  together(parallel('ip web')) + colocation('web') + orderAfter('web'),
  together(all, '-INFINITY'),
  inTurn(all, 'kind="Serialize"'),
  inTurn(set('files ip', 'sequential="false" require-all="false"') + set('web')),
  withPrimary + afterPromotion,
  together(all) + inTurn(all, 'kind="Optional"'),
])('correct resource sets have no risks: %#', (constraints) => {
  expect(findSetRisks(constraints)).toEqual([]);
});

test.each([
  ['files, ip and web may run on different nodes', 'not-colocated', together(parallel('files ip web')) + inTurn(all)],
  ['may run on the same node', undefined, together(parallel('ip web'), '-INFINITY')],
  ['finite score (5)', 'not-colocated', together(all, '5') + inTurn(all)],
  ['finite score (7)', 'not-colocated', together(set('files ip web', 'score="7"')) + inTurn(all)],
  ['missing role=Promoted', 'not-colocated', together(set('ip') + set('db')) + afterPromotion],
  ['web starts after ip, but no colocation', 'not-colocated', together(set('files ip')) + inTurn(all)],
  ['no order constraint', 'action-failed', together(set('ip web')) + inTurn(parallel('ip web'))],
  ['missing action=promote', 'action-failed', withPrimary + inTurn(set('db ip'))],
  ['is not symmetrical', undefined, together(all) + inTurn(all, 'symmetrical="false"')],
])('lab warns once about resource sets: %s', (text, explains, constraints) => {
  expect(findSetRisks(constraints).map((risk) => [risk.message, risk.explains])).toEqual([
    [expect.stringContaining(text), explains],
  ]);
});

const virtualIp = `<primitive id="vip" class="ocf" provider="heartbeat" type="IPaddr2">
  <operations>${monitor}</operations></primitive>`;
const ipAndClone = `${virtualIp}<clone id="proxy">${primitive('haproxy')}</clone>`;
const withClone = '<rsc_colocation id="c" rsc="vip" with-rsc="proxy" score="INFINITY"/>';
const optionalOrder = (attributes = '') => `<rsc_order id="o" first="proxy" then="vip" kind="Optional" ${attributes}/>`;

test.for<[string, string, string[]]>([
  ['an optional order alone', optionalOrder(), ['order constraint o is optional, so vip may run without proxy']],
  ['an optional order and a colocation', optionalOrder() + withClone, []],
  ['an optional order for stopping', optionalOrder('first-action="stop" then-action="stop"'), []],
  ['a colocation alone', withClone, []],
])('the warnings about a clone’s virtual IP with %s', ([, constraints, expected]) => {
  expect(findRisks({ resources: ipAndClone, constraints }).map(({ message }) => message)).toEqual(expected);
});

test.each<[string | undefined, Configuration]>([
  ['split-brain', { properties: 'stonith-enabled=false' }],
  ['split-brain', { resources: primitive('web', 'requires=quorum') }],
  ['split-brain', { resources: primitive('web', '', `${monitor}<op name="stop" on-fail="ignore"/>`) }],
  ['not-moved', { resources: ping }],
  ['undetected', { resources: primitive('web', '', '') }],
  ['undetected', { resources: primitive('web', '', '<op name="monitor" interval="3600s"/>') }],
  [undefined, { token: 1000 }],
])('a risk explains the violation %s: %#', (violation, configuration) => {
  expect(findRisks(configuration).map(({ explains }) => explains)).toEqual([violation]);
});
