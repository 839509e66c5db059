import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { beforeEach, expect, test } from 'vitest';
import { findElementsByTag } from '../../../../src/drivers/clusters/pacemaker/cib-attributes.ts';
import type { OcfAction } from '../../../../src/experiment/clusters/inspection.ts';
import { listUserResources, readCibWithStatus } from '../../../../src/experiment/clusters/pacemaker/resources.ts';
import { findElement, parseXml } from '../../../../src/formats/xml.ts';
import {
  type CibSections,
  createClusterInFile,
  metaXml,
  nodeNames,
  pairsXml,
  ruleXml,
} from '../../../drivers/clusters/pacemaker/cluster-in-file.ts';
import { seed, showSeedOnFailure } from '../../../seed.ts';

/* lab asks the scheduler about an edited copy of the CIB. It must get what the scheduler does with the original. */

beforeEach(showSeedOnFailure);

const oneOf = (...texts: readonly string[]) => fc.constantFrom(...texts);
const join = (...parts: readonly fc.Arbitrary<string>[]) => fc.tuple(...parts).map((all) => all.join(''));
const maybe = (part: fc.Arbitrary<string>) => fc.oneof(fc.constant(''), part);

const duration = oneOf('7', '45s', '2min', '1h', '1500ms', 'PT30S');
const dateRule = oneOf('gt" start', 'lt" end').map((test) => `<date_expression operation="${test}="2020-01-01"/>`);
const nodeRule = oneOf('#uname" value="b', 'site" value="north').map(
  (test) => `<expression operation="eq" attribute="${test}"/>`,
);
const agentRule = oneOf('One', 'Two').map((type) => `<rsc_expression type="${type}"/>`);
const operationRule = oneOf('monitor', 'start', 'stop', 'promote').map((name) => `<op_expression name="${name}"/>`);

const attributeSet = (kind: string, pairs: fc.Arbitrary<string>, ...conditions: readonly fc.Arbitrary<string>[]) =>
  fc
    .tuple(pairs, maybe(fc.oneof(...conditions).map((condition) => ruleXml(condition))), oneOf('', 'score="5"'))
    .map(([text, rule, score]) => pairsXml(kind, text, rule, score));
const parameterPairs = oneOf('x=1', 'x=2 y=3', 'y=#default', 'maintenance=4');
const parameterSet = attributeSet('instance_attributes', parameterPairs, dateRule, nodeRule);
// The schema allows no rule about nodes in an operation.
const operationParameters = maybe(attributeSet('instance_attributes', parameterPairs, dateRule));
const parameters = join(maybe(parameterSet), maybe(parameterSet));

const operation = (name: string, rest: string) =>
  maybe(
    fc
      .tuple(maybe(duration.map((value) => `timeout="${value}"`)), operationParameters)
      .map(([timeout, content]) => `<op name="${name}" ${rest} ${timeout}>${content}</op>`),
  );
const operations = join(
  ...['start', 'stop', 'promote'].map((name) => operation(name, 'interval="0"')),
  oneOf('interval="11s"', 'interval="PT1M"', 'interval="12" enabled="0"').chain((rest) => operation('monitor', rest)),
).map((all) => `<operations>${all}</operations>`);

const primitive = (id: string) =>
  fc
    .tuple(oneOf('template="t"', 'class="ocf" provider="p" type="Two"'), parameters, operations)
    .map(([agent, ...content]) => `<primitive id="${id}" ${agent}>${content.join('')}</primitive>`);
const wrap = (tag: string, content: fc.Arbitrary<string>) =>
  content.map((text) => `<${tag}>${text}</${tag.split(' ')[0] ?? ''}>`);
const cloneMeta = oneOf('', 'promotable=true', 'promotable=true notify=true', 'clone-max=2').map((text) =>
  metaXml(text),
);
const timeoutSet = attributeSet(
  'meta_attributes',
  duration.map((value) => `timeout=${value}`),
  dateRule,
  agentRule,
  operationRule,
);

const cibs: fc.Arbitrary<CibSections> = fc.record({
  nodes: fc.constant({ c: 'site=north' }),
  resources: join(
    wrap('template id="t" class="ocf" provider="p" type="One"', join(parameters, operations)),
    primitive('plain'),
    wrap('group id="g"', join(parameters, primitive('first'), primitive('second'))),
    wrap('clone id="c"', join(cloneMeta, parameters, primitive('copy'))),
  ),
  constraints: oneOf(
    '',
    '<rsc_location rsc="plain" node="a" score="-INFINITY"/><rsc_order first="c" then="g"/>',
    '<rsc_colocation rsc="plain" with-rsc="g" score="INFINITY"/>',
  ),
  others: wrap('op_defaults', join(maybe(timeoutSet), maybe(timeoutSet))),
});

/** Lists the agent calls in a transition graph, as lab's `call` should describe them. */
function listCalls(graph: string) {
  const all = findElementsByTag(parseXml(graph, 'transition_graph', 'the graph'), 'rsc_op');
  return all.flatMap((item) => {
    const { id = '', type = '' } = findElement(item, 'primitive')?.attributes ?? {};
    const values = findElement(item, 'attributes')?.attributes ?? {};
    const { operation: name = '', on_node: node = '' } = item.attributes;
    if (id === '' || !/^(start|stop|monitor|promote|demote)$/.test(name)) return [];
    const action = (name === 'monitor' && !values.CRM_meta_interval ? 'probe' : name) as OcfAction;
    return { id, node, action, type, values };
  });
}

const describeCall = (type: string | undefined, value: (name: string) => string | undefined) => ({
  type,
  timeoutMs: Number(value('CRM_meta_timeout')),
  intervalMs: Number(value('CRM_meta_interval') ?? 0),
  parameters: ['x', 'y', 'maintenance', 'CRM_meta_clone_max', 'CRM_meta_promoted_max'].map(value),
});

test('lab would call each agent as the scheduler does, from the first probe to the last stop', async () => {
  const seen = new Set<string>();
  const property = fc.property(cibs, async (sections) => {
    const { host, path, graphPath, transition } = createClusterInFile(sections);
    const graphs = [readFileSync(graphPath, 'utf8')];
    const setAttribute = (node: string, name: string, value: string) => {
      const options = ['--node', node, '--name', name, '--update', value];
      execFileSync('crm_attribute', options, { env: { ...process.env, CIB_file: path } });
      transition();
      graphs.push(readFileSync(graphPath, 'utf8'));
    };
    setAttribute('b', 'master-copy', '5');
    const primitives = listUserResources(await readCibWithStatus(host)).flatMap((resource) => resource.primitives);
    for (const node of nodeNames) setAttribute(node, 'standby', 'on');

    for (const { id, node, action, type, values } of graphs.flatMap(listCalls)) {
      const agent = primitives.find((candidate) => candidate.id === id)?.agent;
      const env = typeof agent === 'object' ? agent.call(action, node).env : {};
      seen.add(action);
      expect(
        describeCall(env.OCF_RESOURCE_TYPE, (name) => env[`OCF_RESKEY_${name}`]),
        `${action} of ${id} on ${node}`,
      ).toEqual(describeCall(type, (name) => values[name]));
    }
  });

  await fc.assert(property, { seed, numRuns: 12, endOnFailure: true });

  expect([...seen]).toEqual(expect.arrayContaining(['probe', 'start', 'monitor', 'stop']));
});
