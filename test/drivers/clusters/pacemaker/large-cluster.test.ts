import { expect, test } from 'vitest';
import { getExtendedDcDeadtime } from '../../../../src/drivers/clusters/pacemaker/cluster/large-cluster.ts';
import { parseLab } from '../../../../src/labs/parse-lab.ts';
import { clusterChapter } from '../../../../recipes/pacemaker/9-cluster.ts';
import { filterLabToNodes } from '../../../../src/config/nodes.ts';

/** Returns the number of nodes that start Pacemaker after each wait. */
function getStartGroupSizes(nodes: number) {
  const guests = Array.from({ length: nodes }, (_, n) => `n${n + 1}: {}`).join(', ');
  const lab = parseLab(`hypervisor: container\nguests: {${guests}}`, 'lab.yaml');
  const steps = clusterChapter([], filterLabToNodes(lab)).steps;
  const groups: Record<string, number> = {};
  for (const { after } of steps.filter(({ id }) => id.startsWith('9.pacemaker-'))) {
    const dependency = after.at(-1)?.id.replace(/-n\d+$/, '') ?? 'nothing';
    groups[dependency] = (groups[dependency] ?? 0) + 1;
  }
  return groups;
}

test.each([
  [9, { '9.deadtime': 8 }],
  [16, { '9.deadtime': 15 }],
  [17, { '9.deadtime': 15, '9.online-16': 1 }],
  [32, { '9.deadtime': 15, '9.online-16': 4, '9.online-20': 4, '9.online-24': 4, '9.online-28': 4 }],
])('%i nodes start in groups, each waiting for the previous one', (nodes, groups) => {
  expect(getStartGroupSizes(nodes)).toEqual({ '9.quorate': 1, ...groups });
});

test.each([
  ['hypervisor: xen\nhost: sandbox\nguests: 2', '21s'],
  ['hypervisor: xen\nhost: sandbox\nguests: 9', '21s'],
  ['hypervisor: xen\nhost: ssh://root@dom0\nguests: 2', '21s'],
  ['hypervisor: kvm\nhost: sandbox\nguests: 2', '5s'],
  ['hypervisor: container\nguests: 2', undefined],
  ['hypervisor: container\nguests: 9', '9s'],
])('only a slow cluster has a long dc-deadtime, set before its nodes start: %j', (yaml, deadtime) => {
  const lab = filterLabToNodes(parseLab(yaml, 'lab.yaml'));

  const titles = clusterChapter([], lab).steps.map(({ title }) => title);

  expect(getExtendedDcDeadtime(lab)).toBe(deadtime);
  expect(titles.includes('Set dc-deadtime on node2')).toBe(deadtime !== undefined);
});
