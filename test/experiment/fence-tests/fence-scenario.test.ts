import { expect, test } from 'vitest';
import { filterLabToNodes } from '../../../src/config/nodes.ts';
import { parseLab } from '../../../src/labs/parse-lab.ts';
import { selectFenceScenario } from '../../../src/experiment/fence-tests/select-scenario.ts';
import { describeFenceDelay } from '../../../src/experiment/fence-tests/fence-scenario.ts';

const buildLab = (yaml: string) => filterLabToNodes(parseLab(`host: sandbox\n${yaml}`, 'lab.yaml'));

test.each([
  [{ real: 'a' }, 'a has a deliberate fencing delay of 2 s so that it survives a fence race'],
  [{ crash: 'a', by: 'pause' }, 'a has a deliberate fencing delay of 2 s so that it survives a fence race'],
  [{ real: 'b' }, undefined],
  [{ partition: true }, undefined],
] as const)('the fence test %j mentions a delay only if it waits for one', (options, expected) => {
  const lab = buildLab('hypervisor: container\nguests: [a, b]');

  expect(describeFenceDelay(lab, selectFenceScenario(lab, options))).toBe(expected);
});

const withTieBreaker = (guests: string) => buildLab(`guests: ${guests}\ncluster: { auto_tie_breaker: true }`);

test.each([{ real: 'b' }, { crash: 'b' }])('the fence test %j is refused if b holds the quorum', (options) => {
  const lab = withTieBreaker('{ a: { nodeId: 7 }, b: { nodeId: 3 } }');

  expect(() => selectFenceScenario(lab, options)).toThrow('a would lose quorum without b');
});

test.each([
  ['[a, b]', { real: 'b' }],
  ['[a, b]', { partition: true }],
  ['[a, b, c]', { real: 'a' }],
])('with auto_tie_breaker and the guests %s, the fence test %j is allowed', (guests, options) => {
  expect(() => selectFenceScenario(withTieBreaker(guests), options)).not.toThrow();
});
