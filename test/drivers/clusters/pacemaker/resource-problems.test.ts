import { expect, test } from 'vitest';
import { parseCibConfiguration } from '../../../../src/drivers/clusters/pacemaker/cib.ts';
import { parseCrmMon } from '../../../../src/drivers/clusters/pacemaker/crm-mon.ts';
import { listResourceProblems } from '../../../../src/drivers/clusters/pacemaker/diagnosis/resource-problems.ts';

const nodes = '<nodes><node name="a" online="true"/><node name="b" online="true"/></nodes>';
const stopped = (id: string) => `<resource id="${id}" role="Stopped" managed="true"/>`;
const started = (id: string, managed = true) =>
  `<resource id="${id}" role="Started" managed="${managed}"><node name="a"/></resource>`;
const ban = (id: string, node: string) => `<ban id="${id}" resource="web" node="${node}" weight="-1000000"/>`;
const meta = (name: string, value: string) =>
  `<meta_attributes id="meta"><nvpair id="pair" name="${name}" value="${value}"/></meta_attributes>`;
const primitive = (id: string, content = '') => `<primitive id="${id}">${content}</primitive>`;
const failCount = (node: string) =>
  `<node name="${node}"><resource_history id="web" migration-threshold="1000000" fail-count="1000000"/></node>`;

interface Cluster {
  /** crm_mon's resources, and its other sections. */
  readonly status: string;
  readonly sections?: string;
  readonly failCounts?: string;
  readonly resources?: string;
  readonly constraints?: string;
  /** What the scheduler says is stopped on purpose (held-back.integration.test.ts). */
  readonly heldBack?: readonly string[];
  readonly unplaceable?: readonly string[];
  /** The text of `cluster.resources`. */
  readonly file?: string;
}

function judge({
  status,
  sections = '',
  failCounts = '',
  resources = primitive('web'),
  constraints = '',
  heldBack = [],
  unplaceable = [],
  file = '',
}: Cluster) {
  const state = parseCrmMon(
    `<pacemaker-result>${nodes}<resources>${status}</resources>${sections}</pacemaker-result>`,
    `<pacemaker-result><node_history>${failCounts}</node_history></pacemaker-result>`,
  );
  const configuration = parseCibConfiguration(
    `<cib><configuration><resources>${resources}</resources>` +
      `<constraints>${constraints}</constraints></configuration></cib>`,
  );
  const problems = listResourceProblems({
    node: 'a',
    state,
    configuration,
    heldBack,
    unplaceable,
    isInResourceFile: (text) => file.includes(text),
  });
  return problems.map(({ severity, name }) => `${severity} ${name}`);
}

const disabledDb = primitive('db', meta('target-role', 'Stopped'));

test.for<[string, Cluster, string[]]>([
  ['runs', { status: started('web') }, []],
  ['is stopped for no visible reason', { status: stopped('web') }, ['pending resource-stopped']],
  ['has contradictory constraints', { status: stopped('web'), unplaceable: ['web'] }, ['error resource-stopped']],
  [
    'is stopped by fail counts that crm_mon’s history omits',
    { status: stopped('web'), failCounts: failCount('a') + failCount('b') },
    ['error resource-failed'],
  ],
  [
    'runs, but has such a count on its standby',
    { status: started('web'), failCounts: failCount('b') },
    ['error resource-failed'],
  ],
  ['is disabled', { status: stopped('db'), resources: disabledDb, heldBack: ['db'] }, ['warning resource-disabled']],
  [
    'is stopped beside an unrelated disabled one',
    { status: stopped('db') + stopped('web'), resources: disabledDb + primitive('web'), heldBack: ['db'] },
    ['warning resource-disabled', 'pending resource-stopped'],
  ],
  [
    'follows a failed member of its group',
    {
      status: stopped('web') + stopped('next'),
      resources: `<group id="site">${primitive('web')}${primitive('next')}</group>`,
      failCounts: failCount('a') + failCount('b'),
    },
    ['error resource-failed'],
  ],
  [
    'is stopped by a leftover ban',
    { status: stopped('web'), sections: `<bans>${ban('not-a', 'a')}${ban('cli-ban-web-on-b', 'b')}</bans>` },
    ['error resource-banned'],
  ],
  [
    'was moved with a ban',
    { status: started('web'), sections: `<bans>${ban('cli-ban-web-on-b', 'b')}</bans>` },
    ['warning resource-banned'],
  ],
  [
    'was made unmanaged by hand',
    { status: started('web', false), resources: primitive('web', meta('is-managed', 'false')) },
    ['error resource-unmanaged'],
  ],
  [
    'is unmanaged in the user’s file',
    { status: started('web', false), resources: primitive('web', meta('is-managed', 'false')), file: 'is-managed' },
    ['warning resource-unmanaged'],
  ],
  [
    'is promotable, but has had no primary for long',
    { status: `<clone id="c" multi_state="true">${started('web').replace('Started', 'Unpromoted')}</clone>` },
    ['error resource-not-promoted'],
  ],
])('the problems of a resource that %s', ([, cluster, expected]) => {
  expect(judge(cluster)).toEqual(expected);
});
