import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { writtenLab } from '../../src/api/lab-file.ts';
import { readLab } from '../../src/drivers/read-lab.ts';
import { scratch } from '../cli/process.ts';

test('a guest has its own disks after the shared ones, as files or as block devices of the host', () => {
  const lab = readLab(
    'hypervisor: kvm\nguests: {molly: {disks: {data: 2G, log: {device: /dev/vg0/molly}}}, frederick: {}}\ndisks: {shared: {device: /dev/drbd0}}\n',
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

test('KVM guests name their disks without gaps, in the order of lab.yaml’s targets', () => {
  const devices = (hypervisor: string) =>
    readLab(
      `hypervisor: ${hypervisor}\nguests: {a: {}}\ndisks: {data: {size: 1G, target: xvdf}, shared: {size: 1G}}\n`,
      'lab.yaml',
    ).disks.map(({ name, device }) => `${name} ${device}`);
  expect(devices('kvm')).toEqual(['shared vdb', 'data vdc']);
  expect(devices('xen')).toEqual(['shared xvdc', 'data xvdf']);
});

test('the system of a guest may be on a block device', () => {
  const { guests } = readLab('hypervisor: kvm\nguests: {a: {disk: {device: /dev/vg0/a}}, b: }\n', 'lab.yaml');
  expect(guests.map(({ disk }) => disk)).toEqual(['/dev/vg0/a', '/guests/b.img']);
});

test.each([
  ['{data: 2}', 'guests.a.disks.data: found the number 2, expected a size such as 2G, or a mapping'],
  ['{data: {}}', 'guests.a.disks.data.size: found nothing, expected a size, such as 10G'],
  ['{data: {size: 1G, device: /dev/sdb}}', 'guests.a.disks.data.size: found "1G", expected no size'],
  ['{data: {device: /guests/x}}', 'found "/guests/x", expected a block device of the host, such as /dev/vg0/molly'],
  ['{a: {device: /dev/sdb}, b: {device: /dev/sdb}}', 'expected a file or device of its own'],
])('refuses disks: %s', (disks, says) => {
  const read = () => readLab(`hypervisor: kvm\nguests: {a: {disks: ${disks}}}\n`, 'lab.yaml');
  expect(read).toThrow(says);
});

test.each([
  'guests: {a: {disk: {device: /dev/sdb}}}',
  'guests: {a: {disks: {data: 1G}}}',
  'guests: {a: {}}\ndisks: {shared: {device: /dev/sdb}}',
])('Xen refuses %s', (text) =>
  expect(() => readLab(`${text}\nhypervisor: xen`, 'lab.yaml')).toThrow(
    'with hypervisor xen, expected hypervisor: kvm',
  ),
);

test.each([
  ['disks: {data: 1G}', '/guests/data@a.dsk'],
  [`image: {install: {copy: /srv/a.img, sha256: ${'a'.repeat(64)}}}`, '/guests/default_aaaaaaaa.img'],
])('--adopt takes the file of a guest with %s, because a hint may name it', (setting, path) => {
  const file = join(scratch(), 'lab.yaml');
  writeFileSync(file, `hypervisor: kvm\nguests: {a: {${setting}}}`);

  for (const name of [path, 'all']) expect(writtenLab({ file, adopt: [name] }).adopt).toContain(path);
});
