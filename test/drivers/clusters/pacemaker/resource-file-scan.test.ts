import { expect, test } from 'vitest';
import type { Lab } from '../../../../src/config/lab.ts';
import { hasCompleteClusterConfig } from '../../../../src/drivers/clusters/pacemaker/resource-file/scan.ts';

test.each([
  ['<cib><configuration/></cib>', true],
  ['<configuration/>', false],
  ['pcs stonith create xvm fence_xvm', true],
  ['<cib><nvpair name="lab-fencing-seal"/></cib>', false],
])('the file %s defines an entire cluster: %s', (text, isEntireCluster) => {
  const resources = { text: () => text };
  const lab = { resources, guests: [{ name: 'molly', cluster: true }], leaving: [] } as unknown as Lab;

  expect(hasCompleteClusterConfig(lab)).toBe(isEntireCluster);
});
