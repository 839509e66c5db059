import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { loadLabConfig } from '../../src/labs/lab-file.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { createTempDirectory } from '../cli/process.ts';
import { buildGuestHardware } from '../../src/drivers/hypervisors/hardware.ts';
import { editDomainXml } from '../../src/formats/domain-xml.ts';
import { assertDefined } from '../../src/util/assert-defined.ts';

test("a guest's private disks follow the shared ones, as files or host block devices", () => {
  const lab = parseLab(
    'hypervisor: kvm\n' +
      'guests: {molly: {disks: {data: 2G, log: {device: /dev/vg0/molly}}}, frederick: {}}\n' +
      'disks: {shared: {device: /dev/drbd0}}\n',
    'lab.yaml',
  );
  expect(lab.disks).toEqual([{ name: 'shared', path: '/dev/drbd0', device: 'vdb' }]);
  expect(lab.guests.map(({ disks }) => disks)).toEqual([
    [
      { name: 'data', path: '/guests/data@molly.dsk', bytes: 2 * 1024 ** 3, device: 'vdc' },
      { name: 'log', path: '/dev/vg0/molly', device: 'vdd' },
    ],
    [],
  ]);
});

test('KVM disks are named consecutively, in the order of the lab.yaml targets', () => {
  const devices = (hypervisor: string) =>
    parseLab(
      `hypervisor: ${hypervisor}\nguests: {a: {}}\ndisks: {data: {size: 1G, target: xvdf}, shared: {size: 1G}}\n`,
      'lab.yaml',
    ).disks.map(({ name, device }) => `${name} ${device}`);
  expect(devices('kvm')).toEqual(['shared vdb', 'data vdc']);
  expect(devices('xen')).toEqual(['shared xvdc', 'data xvdf']);
});

test("a guest's root disk may be a block device", () => {
  const { guests } = parseLab('hypervisor: kvm\nguests: {a: {disk: {device: /dev/vg0/a}}, b: }\n', 'lab.yaml');
  expect(guests.map(({ disk }) => disk)).toEqual(['/dev/vg0/a', '/guests/b.img']);
});

test.each([
  ['{data: 2}', 'guests.a.disks.data: found the number 2, expected a size such as 2G, or a mapping'],
  [
    '{data: {}}',
    'guests.a.disks.data.size: found nothing, expected a size such as 10G (required unless "device" is set)',
  ],
  ['{data: {size: 1G, device: /dev/sdb}}', 'guests.a.disks.data.size: cannot be combined with "device"'],
  ['{data: {device: /guests/x}}', 'found "/guests/x", expected a host block device, such as /dev/vg0/molly'],
  ['{a: {device: /dev/sdb}, b: {device: /dev/sdb}}', "/dev/sdb is already used by a's disk a"],
])('rejects disks: %s', (disks, expectedMessage) => {
  const parse = () => parseLab(`hypervisor: kvm\nguests: {a: {disks: ${disks}}}\n`, 'lab.yaml');
  expect(parse).toThrow(expectedMessage);
});

test.each([
  'guests: {a: {disk: {device: /dev/sdb}}}',
  'guests: {a: {disks: {data: 1G}}}',
  'guests: {a: {}}\ndisks: {shared: {device: /dev/sdb}}',
])('xm rejects %s', (text) =>
  expect(() => parseLab(`${text}\nhypervisor: xen\ntoolstack: xm`, 'lab.yaml')).toThrow(
    'change the hypervisor from "xen" to "kvm"',
  ),
);

test.each([
  ['disks: {data: 1G}', '/guests/data@a.dsk'],
  [`image: {install: {copy: /srv/a.img, sha256: ${'a'.repeat(64)}}}`, '/guests/default_aaaaaaaa.img'],
])("--adopt accepts a guest's file with %s, because a hint may suggest it", (setting, path) => {
  const file = join(createTempDirectory(), 'lab.yaml');
  writeFileSync(file, `hypervisor: kvm\nguests: {a: {${setting}}}`);

  for (const name of [path, 'all']) expect(loadLabConfig({ file, adopt: [name] }).adopt).toContain(path);
});

const parseHardware = (yaml: string) => {
  const lab = parseLab(yaml, 'lab.yaml');
  return buildGuestHardware(lab, assertDefined(lab.guests[0], 'the guest'));
};

test('each KVM disk has a unique serial number of at most 20 characters', () => {
  const privateDisks = '{data: 1G, system: 1G, twenty-one-letters-01: 1G, twenty-one-letters-02: 1G}';

  const { disks } = parseHardware(`hypervisor: kvm\nguests: {a: {disks: ${privateDisks}}}\ndisks: {data: {size: 1G}}`);

  const serials = disks.map(({ serial = '' }) => serial);
  expect(serials.join(' ')).toMatch(/^system_disk data data_\w{6} system( twenty-one-le_\w{6}){2}$/);
  expect(new Set(serials).size).toBe(disks.length);
});

test('Xen disks have no serial numbers', () => {
  expect(parseHardware('hypervisor: xen\nguests: {a: {}}').disks.filter(({ serial }) => serial)).toEqual([]);
});

test('a custom serial number is kept as long as its disk is', () => {
  const disk = "<disk type='file' device='disk'><source file='/a'/><target dev='vdb'/><serial>mine</serial></disk>";
  const editDisk = (path: string) =>
    editDomainXml(
      `<domain><devices>${disk}</devices></domain>`,
      { disks: [{ path, device: 'vdb', serial: 'new' }] },
      '',
    );

  expect(editDisk('/a')).toContain('<serial>mine</serial>');
  expect(editDisk('/b')).toContain('<serial>new</serial>');
});
