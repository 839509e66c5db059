import { expect, test } from 'vitest';
import { getGuestImageSpec } from '../../src/drivers/index.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { createDom0ImageSpec } from '../../src/places/sandbox/dom0/image.ts';

test('dom0 loads its NIC driver before networking starts', () => {
  const { archive } = parseLab('guests: {molly: {}}', 'lab.yaml');
  expect(createDom0ImageSpec([], archive).initrdModules).toContain('virtio_net');
});

test.each([
  ['xen', 'xen-netfront'],
  ['kvm', 'virtio_net'],
])(
  'a Debian guest on %s loads %s before networking starts, and its console does not wait for udev',
  (hypervisor, nic) => {
    const lab = parseLab(`guests: {molly: {}}\nhypervisor: ${hypervisor}`, 'lab.yaml');

    const { system } = getGuestImageSpec(lab, lab.image);

    expect(system).toMatchObject({
      initrdModules: expect.arrayContaining([nic]),
      enable: expect.arrayContaining(['console-getty.service']),
    });
  },
);
