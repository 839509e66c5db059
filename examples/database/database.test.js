import { useLab } from 'cluster-lab';
import { expect, test } from 'vitest';

test('the other guest has what was written, when a guest loses its power', { timeout: 1_800_000 }, async () => {
  const lab = await useLab();
  const [first] = await lab.waitFor({ resource: 'redis' });
  await lab.guest(first).$`redis-cli set color blue`;
  await lab.fault('power', first);
  const [second] = await lab.waitFor({ resource: 'redis', notOn: first });
  expect(await lab.guest(second).$`redis-cli get color`.lines()).toEqual(['blue']);
});
