import { expect, test } from 'vitest';
import type { Lab } from '../../../../src/config/lab.ts';
import { findConfigRisks, findQuorumRisks } from '../../../../src/experiment/clusters/pacemaker/risks.ts';
import { describeLiterally } from '../literal-cluster.ts';

/**
 * Builds a three-node cluster without resources.
 * @param properties - such as `a=1 b=2`
 * @param options - the attributes of crm_mon's `<cluster_options>`
 */
function buildCluster(properties: string, options = '') {
  const pairs = properties.replace(/(\S+)=(\S+)/g, '<nvpair name="$1" value="$2"/>');
  const nodes = '<nodes><node name="a"/><node name="b"/><node name="c"/></nodes>';
  return describeLiterally(
    `<cib><configuration><crm_config><cluster_property_set>${pairs}</cluster_property_set></crm_config>
      </configuration></cib>`,
    `<pacemaker-result><summary><cluster_options ${options}/></summary>${nodes}</pacemaker-result>`,
  );
}

const listRisks = (properties: string, options?: string) =>
  findConfigRisks(buildCluster(properties, options), { cluster: { token: 3000 } } as Lab).map(({ message }) => message);

test.each([
  ['dc-version=3.0.3 fencing-enabled=Off', 'fencing-enabled is Off, so failed nodes are never fenced'],
  ['dc-version=3.0.3 stonith-enabled=true fencing-enabled=0', 'fencing-enabled is 0, so failed nodes are never fenced'],
  ['dc-version=3.0.3 stop-removed-resources=n', 'stop-removed-resources is n, so deleted resources keep running'],
  ['dc-version=2.1.5 fencing-enabled=false', 'Pacemaker 2.1.5 ignores fencing-enabled; use stonith-enabled'],
  ['shutdown-lock=Y', 'shutdown-lock is Y, so resources do not fail over when their node shuts down'],
  ['no-quorum-policy=Ignore', 'no-quorum-policy is set to "ignore", so an isolated node may fence all the others'],
])('%s is a risk', (properties, message) => {
  expect(listRisks(properties)).toEqual([message]);
});

test.each([
  'dc-version=3.0.3 stonith-enabled=false fencing-enabled=true',
  'shutdown-lock=maybe',
  'shutdown-lock=#default',
])('%s is not a risk', (properties) => {
  expect(listRisks(properties)).toEqual([]);
});

test('the value that crm_mon reports decides, because a rule may override the first pair', () => {
  expect(listRisks('stonith-enabled=false', 'stonith-enabled="true"')).toEqual([]);
  expect(listRisks('stonith-enabled=true', 'stonith-enabled="false"')).toEqual([
    'stonith-enabled is false, so failed nodes are never fenced',
  ]);
});

test('losing quorum is no risk with no-quorum-policy=IGNORE', () => {
  const votes = 'Nodes: 3\nTotal votes: 3\nQuorum: 3';
  expect(findQuorumRisks(buildCluster(''), votes)).toHaveLength(1);
  expect(findQuorumRisks(buildCluster('no-quorum-policy=IGNORE'), votes)).toEqual([]);
});
