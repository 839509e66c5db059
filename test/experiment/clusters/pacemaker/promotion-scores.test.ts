import { expect, test } from 'vitest';
import { parseCrmMon } from '../../../../src/drivers/clusters/pacemaker/crm-mon.ts';
import { mergePacemakerReadings } from '../../../../src/experiment/clusters/pacemaker/probes.ts';
import { parseCibResources, primitiveXml, promotableXml } from '../cib-fixture.ts';

const view = parseCrmMon(`<pacemaker-result><node_attributes>
  <node name="a"><attribute name="master-sql" value="1001"/><attribute name="sql-master-baseline" value="7"/></node>
  <node name="b"><attribute name="master-sql:1" value="0"/></node>
  <node name="c"><attribute name="master-sql" value="-INFINITY"/><attribute name="master-other" value="5"/></node>
</node_attributes></pacemaker-result>`);

test('parses promotion candidates from the node attributes', () => {
  expect(Object.fromEntries(view.promotionCandidates)).toEqual({ sql: ['a', 'b'], other: ['c'] });
  expect(parseCrmMon('<pacemaker-result/>').promotionCandidates.size).toBe(0);
});

test('a promotion candidate has a non-negative score for that resource', () => {
  const nodes = ['a', 'b', 'c'];
  const readings = new Map(nodes.map((node) => [node, { activity: {}, cluster: { view, isIdle: true } }]));
  const resources = parseCibResources(promotableXml('db', primitiveXml('sql')) + primitiveXml('other'));

  expect(mergePacemakerReadings(readings, { nodes, guests: nodes }, resources).promotionCandidates).toEqual({
    db: ['a', 'b'],
  });
});
