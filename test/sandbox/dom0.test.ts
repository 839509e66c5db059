import { expect, test } from 'vitest';
import { readLab } from '../../src/drivers/read-lab.ts';
import { dom0Image } from '../../src/sandbox/dom0/image.ts';

test('dom0 has the driver of its network card before its network starts', () => {
  const { archive } = readLab('guests: {molly: {}}', 'lab.yaml');
  expect(dom0Image([], archive).initrdModules).toContain('virtio_net');
});
