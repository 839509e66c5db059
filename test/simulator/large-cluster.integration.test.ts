import { expect, test } from 'vitest';
import { largeClusterThreshold } from '../../src/config/nodes.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { createTestWorld } from './world.ts';

test('the smallest lab that starts Pacemaker in batches is built, with a longer dc-deadtime', async () => {
  const world = await createTestWorld(parseLab(`guests: ${largeClusterThreshold + 1}\nstorage: none`, 'lab.yaml'));

  const { failed } = await world.up();

  expect(failed).toEqual([]);
  expect((await world.sh('node9', 'cibadmin -Q -o crm_config')).stdout).toContain('name="dc-deadtime" value="21s"');
});
