import { expect, test } from 'vitest';
import { readLab } from '../../../../src/drivers/read-lab.ts';
import { theCluster } from '../../../../recipes/9-the-cluster.ts';
import { nodesOnly } from '../../../../src/config/nodes.ts';

/** For each wait, how many nodes start pacemaker after it. */
function groupsOf(nodes: number) {
  const guests = Array.from({ length: nodes }, (_, n) => `n${n + 1}: {}`).join(', ');
  const lab = readLab(`hypervisor: container\nguests: {${guests}}`, 'lab.yaml');
  const steps = theCluster(nodesOnly(lab), []).nodes;
  const groups: Record<string, number> = {};
  for (const { after } of steps.filter(({ id }) => id.startsWith('9.pacemaker-'))) {
    const waitsFor = after[0]?.id ?? 'nothing';
    groups[waitsFor] = (groups[waitsFor] ?? 0) + 1;
  }
  return groups;
}

test.each([
  [9, { '9.deadtime-n1': 8 }],
  [16, { '9.deadtime-n1': 15 }],
  [17, { '9.deadtime-n1': 15, '9.online-16': 1 }],
  [32, { '9.deadtime-n1': 15, '9.online-16': 4, '9.online-20': 4, '9.online-24': 4, '9.online-28': 4 }],
])('%i nodes start in groups, and each group waits for the one before', (nodes, groups) => {
  expect(groupsOf(nodes)).toEqual({ '9.quorate': 1, ...groups });
});
