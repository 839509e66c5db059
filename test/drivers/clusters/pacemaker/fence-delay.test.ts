import { expect, test } from 'vitest';
import { filterLabToNodes } from '../../../../src/config/nodes.ts';
import { renderFencingCibConfig } from '../../../../src/drivers/clusters/pacemaker/resource-file/desired-resources.ts';
import { getDrivers } from '../../../../src/drivers/index.ts';
import { parseLab } from '../../../../src/labs/parse-lab.ts';

const buildLab = (yaml: string) => filterLabToNodes(parseLab(`host: sandbox\n${yaml}`, 'lab.yaml'));

function listOptionValues(yaml: string, option: string): readonly (string | undefined)[] {
  const lab = buildLab(yaml);
  const cib = renderFencingCibConfig(lab, getDrivers(lab).fencing.agents(lab));
  return [...cib.matchAll(new RegExp(` name="${option}" value="([^"]*)"`, 'g'))].map(([, value]) => value);
}

test.each([
  ['hypervisor: container\nguests: [a, b]', ['a:2s', 'b:0s']],
  ['hypervisor: kvm\nguests: [a, b]', ['a:10s', 'b:0s']],
  ['hypervisor: container\nguests: [a, b]\nfencing: { device: [xvm, ipmi] }', ['a:2s', 'b:0s', 'a:10s', 'b:0s']],
  ['hypervisor: container\nguests: [a, b, c]', ['a:0s', 'b:0s', 'c:0s']],
])('only the first of two nodes has a delay, and each delay specifies its node: %j', (yaml, delays) => {
  expect(listOptionValues(yaml, 'pcmk_delay_base')).toEqual(delays);
});

test('two fence_xvm resources send distinct requests so that fence_virtd drops neither', () => {
  expect(listOptionValues('hypervisor: container\nguests: [a, b]', 'port')).toEqual(['a', 'b']);
});
