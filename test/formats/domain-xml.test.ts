import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { parseDomainXml } from '../../src/formats/domain-facts.ts';
import { InvalidInputError } from '../../src/model/errors.ts';

/** As `virsh dumpxml --inactive` prints it. */
const dumped = `<domain type='xen'>
  <name>molly</name>
  <uuid>8d1a8210-69de-4c55-8cf8-deb2356fc7b2</uuid>
  <metadata>
    <lab:guest xmlns:lab="urn:cluster-lab" lab="lolcats" guest="molly"
      uuid="8d1a8210-69de-4c55-8cf8-deb2356fc7b2" given="vcpus=1"/>
  </metadata>
  <memory unit='KiB'>524288</memory>
  <currentMemory unit='KiB'>262144</currentMemory>
  <vcpu placement='static'>1</vcpu>
  <bootloader>pygrub</bootloader>
  <os>
    <type arch='x86_64' machine='xenpv'>linux</type>
  </os>
  <clock offset='utc'/>
  <on_poweroff>destroy</on_poweroff>
  <on_reboot>restart</on_reboot>
  <on_crash>restart</on_crash>
  <devices>
    <disk type='file' device='disk'>
      <driver name='qemu' type='raw'/>
      <source file='/guests/molly.img'/>
      <target dev='xvda' bus='xen'/>
    </disk>
    <disk type='block' device='disk'>
      <driver name='qemu' type='raw'/>
      <source dev='/dev/vg/a &amp; b'/>
      <target dev='xvdc' bus='xen'/>
      <readonly/>
      <shareable/>
    </disk>
    <disk type='file' device='disk'>
      <driver name='qemu' type='raw'/>
      <source file='/guests/quorum.dsk'/>
      <target dev='xvdb' bus='xen'/>
      <shareable/>
    </disk>
    <controller type='xenbus' index='0'/>
    <interface type='bridge'>
      <mac address='00:16:3e:00:cf:fe'/>
      <source bridge='xenbr0'/>
    </interface>
    <console type='pty'>
      <target type='xen' port='0'/>
    </console>
    <memballoon model='xen'/>
  </devices>
</domain>
`;

describe('reading', () => {
  test('extracts every field that lab uses', () => {
    expect(parseDomainXml(dumped)).toEqual({
      name: 'molly',
      uuid: '8d1a8210-69de-4c55-8cf8-deb2356fc7b2',
      disks: [
        { path: '/guests/molly.img', device: 'xvda' },
        { path: '/dev/vg/a & b', device: 'xvdc' },
        { path: '/guests/quorum.dsk', device: 'xvdb' },
      ],
      interfaces: [{ mac: '00:16:3e:00:cf:fe', bridge: 'xenbr0' }],
      paths: new Set(['/guests/molly.img', '/dev/vg/a & b', '/guests/quorum.dsk']),
      mark: { lab: 'lolcats', guest: 'molly', uuid: '8d1a8210-69de-4c55-8cf8-deb2356fc7b2', given: 'vcpus=1' },
    });
  });

  test('finds no ownership marker in an unmarked domain', () => {
    expect(parseDomainXml(dumped.replace('urn:cluster-lab', 'urn:other')).mark).toBeUndefined();
    expect(parseDomainXml(dumped.replace(/<metadata>.*<\/metadata>/s, '')).mark).toBeUndefined();
  });

  test.each([
    ['', 'malformed XML'],
    ['<domain>', 'malformed XML'],
    ['<domain><name>a</domain>', 'malformed XML'],
    ['<network/>', 'the root element must be <domain>, not <network>'],
  ])('%j is refused', (xml, message) => {
    expect(() => parseDomainXml(xml)).toThrow(InvalidInputError);
    expect(() => parseDomainXml(xml)).toThrow(message);
  });

  test('malformed XML throws only InvalidInputError', async () => {
    await fc.assert(
      fc.property(fc.nat({ max: dumped.length }), fc.nat({ max: 20 }), fc.string(), (offset, length, inserted) => {
        try {
          parseDomainXml(dumped.slice(0, offset) + inserted + dumped.slice(offset + length));
        } catch (error) {
          expect(error).toBeInstanceOf(InvalidInputError);
        }
      }),
      { numRuns: 500 },
    );
  });
});
