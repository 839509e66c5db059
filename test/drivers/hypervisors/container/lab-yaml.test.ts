import { describe, expect, test } from 'vitest';
import { getDrivers } from '../../../../src/drivers/index.ts';
import { parseLab } from '../../../../src/labs/parse-lab.ts';

const parseContainerLab = (text: string) =>
  parseLab(`hypervisor: container\nguests: {molly: {}, frederick: {}}\n${text}`, 'lab.yaml');

test('containers share a directory instead of disks', () => {
  const { disks, storage, sharedDirectory } = parseContainerLab('');
  expect({ disks, storage, sharedDirectory }).toEqual({ disks: [], storage: undefined, sharedDirectory: '/shared' });
  expect(parseContainerLab('storage: none').sharedDirectory).toBeUndefined();
});

test('a container image has no kernel', () => {
  const lab = parseContainerLab('');
  const requirements = { packages: [], modules: [], offAtBoot: [], files: [], hooks: [] };
  const image = getDrivers(lab).system.image(lab, lab.image, requirements);
  expect(JSON.stringify(image)).not.toMatch(/linux-image|initrd\.img-/);
});

describe('lab.yaml rejects VM-only settings:', () => {
  test.each([
    ['disks: {data: {size: 1G}}', /disks: this setting requires a disk, .*\n.* from "container" to "kvm"/],
    ['cluster: {tieBreaker: quorum-disk}', 'tieBreaker: this setting requires a disk'],
    ['fencing: {device: sbd}', 'device: this setting requires a disk'],
    ['image: {install: none}', 'install: containers can boot only Debian or an OCI image'],
  ])('%s', (text, expectedText) => expect(() => parseContainerLab(text)).toThrow(expectedText));
});
