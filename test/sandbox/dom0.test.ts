import { expect, test } from 'vitest';
import { guestSystem } from '../../src/drivers/index.ts';
import { readLab } from '../../src/drivers/read-lab.ts';
import { dom0Image } from '../../src/sandbox/dom0/image.ts';

test('dom0 has the driver of its network card before its network starts', () => {
  const { archive } = readLab('guests: {molly: {}}', 'lab.yaml');
  expect(dom0Image([], archive).initrdModules).toContain('virtio_net');
});

test.each([
  ['xen', 'xen-netfront'],
  ['kvm', 'virtio_net'],
])(
  'a Debian guest of %s has %s before its network starts, and its console does not wait for udev',
  (hypervisor, card) => {
    const lab = readLab(`guests: {molly: {}}\nhypervisor: ${hypervisor}`, 'lab.yaml');

    const { system } = guestSystem(lab, lab.image);

    expect(system).toMatchObject({
      initrdModules: expect.arrayContaining([card]),
      enable: expect.arrayContaining(['console-getty.service']),
    });
  },
);
