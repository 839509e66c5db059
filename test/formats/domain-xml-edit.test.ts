import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { parseDomainXml } from '../../src/formats/domain-facts.ts';
import { editDomainXml, type DomainXmlEdits, addDomainOwnershipMarker } from '../../src/formats/domain-xml.ts';
import { InvalidInputError } from '../../src/model/errors.ts';

/** `virsh dumpxml` output for a running domain created by virt-manager. */
const running = `<domain type='kvm' id='3'>
  <name>Default</name>
  <uuid>46fcd834-e5b5-47ba-83df-a4091fd62955</uuid>
  <metadata>
    <libosinfo:libosinfo xmlns:libosinfo="http://libosinfo.org/xmlns/libvirt/domain/1.0">
      <libosinfo:os id="http://debian.org/debian/12"/>
    </libosinfo:libosinfo>
  </metadata>
  <memory unit='KiB'>1048576</memory>
  <currentMemory unit='KiB'>1048576</currentMemory>
  <vcpu placement='static'>2</vcpu>
  <os>
    <type arch='x86_64' machine='pc-q35-7.2'>hvm</type>
    <boot dev='hd'/>
  </os>
  <devices>
    <emulator>/usr/bin/qemu-system-x86_64</emulator>
    <disk type='file' device='disk'>
      <driver name='qemu' type='qcow2' discard='unmap'/>
      <source file='/var/lib/libvirt/images/default.qcow2' index='2'/>
      <backingStore type='file' index='3'>
        <format type='qcow2'/>
        <source file='/var/lib/libvirt/images/base.qcow2'/>
        <backingStore/>
      </backingStore>
      <target dev='vda' bus='virtio'/>
      <alias name='virtio-disk0'/>
      <address type='pci' domain='0x0000' bus='0x04' slot='0x00' function='0x0'/>
    </disk>
    <disk type='file' device='cdrom'>
      <driver name='qemu'/>
      <target dev='sda' bus='sata'/>
      <readonly/>
      <alias name='sata0-0-0'/>
      <address type='drive' controller='0' bus='0' target='0' unit='0'/>
    </disk>
    <interface type='network'>
      <mac address='52:54:00:6b:3c:58'/>
      <source network='default' portid='c1a0f0de-0b4b-4bb5-b0f4-6a1a2f7f2f5e' bridge='virbr0'/>
      <target dev='vnet2'/>
      <model type='virtio'/>
      <alias name='net0'/>
      <address type='pci' domain='0x0000' bus='0x01' slot='0x00' function='0x0'/>
    </interface>
    <serial type='pty'>
      <target type='isa-serial' port='0'/>
    </serial>
  </devices>
</domain>
`;

const molly: DomainXmlEdits = {
  name: 'molly',
  uuid: '8d1a8210-69de-4c55-8cf8-deb2356fc7b2',
  memory: 512,
  maxmem: 512,
  vcpus: 1,
  disks: [
    { path: '/guests/molly.img', device: 'vda' },
    { path: '/dev/vg/quorum', device: 'vdb', shared: true },
  ],
  vifs: [{ mac: '52:54:00:00:CF:FE', bridge: 'br0' }, { mac: '52:54:00:00:cf:ff' }],
};

const edit = (text: string, edits: DomainXmlEdits) => editDomainXml(text, edits, 'molly.xml');

/** Returns the lines that differ between two texts, in diff notation. */
function diffChangedLines(before: string, after: string): string {
  const [oldLines, newLines] = [before.split('\n'), after.split('\n')];
  const lines = [
    ...oldLines.filter((line) => !newLines.includes(line)).map((line) => `-${line}`),
    ...newLines.filter((line) => !oldLines.includes(line)).map((line) => `+${line}`),
  ];
  return lines.join('\n');
}

test('a running virt-manager domain becomes a guest, with everything else preserved', () => {
  expect(edit(running, molly)).toMatchInlineSnapshot(`
    "<domain type='kvm' id='3'>
      <name>molly</name>
      <uuid>8d1a8210-69de-4c55-8cf8-deb2356fc7b2</uuid>
      <metadata>
        <libosinfo:libosinfo xmlns:libosinfo="http://libosinfo.org/xmlns/libvirt/domain/1.0">
          <libosinfo:os id="http://debian.org/debian/12"/>
        </libosinfo:libosinfo>
      </metadata>
      <memory unit='MiB'>512</memory>
      <currentMemory unit='MiB'>512</currentMemory>
      <vcpu placement='static'>1</vcpu>
      <os>
        <type arch='x86_64' machine='pc-q35-7.2'>hvm</type>
        <boot dev='hd'/>
      </os>
      <devices>
        <emulator>/usr/bin/qemu-system-x86_64</emulator>
        <disk type='file' device='disk'>
          <driver name='qemu' type='raw' discard='unmap'/>
          <source file='/guests/molly.img' index='2'/>
          <target dev='vda' bus='virtio'/>
          <alias name='virtio-disk0'/>
          <address type='pci' domain='0x0000' bus='0x04' slot='0x00' function='0x0'/>
        </disk>
        <disk type='file' device='cdrom'>
          <driver name='qemu'/>
          <target dev='sda' bus='sata'/>
          <readonly/>
          <alias name='sata0-0-0'/>
          <address type='drive' controller='0' bus='0' target='0' unit='0'/>
        </disk>
        <disk type='block' device='disk'>
          <driver name='qemu' type='raw' cache='none'/>
          <source dev='/dev/vg/quorum'/>
          <target dev='vdb' bus='virtio'/>
          <shareable/>
        </disk>
        <interface type='bridge'>
          <mac address='52:54:00:00:cf:fe'/>
          <source bridge='br0'/>
          <model type='virtio'/>
          <alias name='net0'/>
          <address type='pci' domain='0x0000' bus='0x01' slot='0x00' function='0x0'/>
        </interface>
        <interface type='bridge'>
          <source bridge='br0'/>
          <model type='virtio'/>
          <mac address='52:54:00:00:cf:ff'/>
        </interface>
        <serial type='pty'>
          <target type='isa-serial' port='0'/>
        </serial>
      </devices>
    </domain>
    "
  `);
});

test('the result contains the requested values', () => {
  const facts = parseDomainXml(edit(running, molly));
  expect(facts).toMatchObject({ name: 'molly', uuid: molly.uuid });
  expect(facts.disks.map(({ device, path }) => [device, path])).toEqual([
    ['vda', '/guests/molly.img'],
    ['sda', ''],
    ['vdb', '/dev/vg/quorum'],
  ]);
});

test('editing is idempotent', () => {
  for (const text of [running, running.replaceAll('\n', '\r\n'), running.replace(/\n */g, ''), `\uFEFF${running}`]) {
    const once = edit(text, molly);
    expect(once).not.toBe(text);
    expect(edit(once, molly)).toBe(once);
    expect(parseDomainXml(once)).toEqual(parseDomainXml(edit(running, molly)));
  }
});

test('only the name changes, whatever else the domain has', async () => {
  const text = fc.string({ unit: fc.constantFrom(...Array.from('ab \r\n\t\'"é😀;#=/>')) });
  const other = fc.oneof(
    text.map((inner) => `<!--${inner}-->`),
    text.map((inner) => `<title>${inner}</title>`),
    text.map((inner) => `<x  y = '${inner.replaceAll("'", '')}'\n/>`),
    text.map((inner) => `<![CDATA[<name>${inner}</name>]]>`),
  );
  await fc.assert(
    fc.property(fc.array(other), fc.array(other), fc.constantFrom('', ' \r\n'), (head, tail, gap) => {
      const before = `<!-- <name>x</name> -->${gap}<domain type = "kvm">${head.join(gap)}<name>`;
      const after = `</name >${tail.join(gap)}</domain>\n`;
      expect(edit(`${before}Default${after}`, { name: 'molly & co' })).toBe(`${before}molly &amp; co${after}`);
    }),
  );
});

describe('values that are already correct', () => {
  test.each([
    ["<memory unit='KiB'>524288</memory>", { memory: 512, maxmem: 512 }],
    ['<memory>524288</memory>', { memory: 512 }],
    ["<memory unit='GiB'>1</memory><currentMemory unit='MiB'> 512 </currentMemory>", { memory: 512, maxmem: 1024 }],
    ["<vcpu current='2'>\n2</vcpu>", { vcpus: 2 }],
    [
      "<devices><disk type='file'><source file='/a'/><target dev='hda'/></disk></devices>",
      { disks: [{ path: '/a', device: 'hda' }] },
    ],
    ["<devices><interface type='user'/></devices>", { vifs: [{}] }],
  ])('%s', (inner, edits) => {
    const text = `<domain><name>a</name>${inner}</domain>`;
    expect(edit(text, edits)).toBe(text);
  });
});

describe('missing elements are added', () => {
  const disk = (device: string, readOnly = false) => ({ path: '/a', device, readOnly });
  test.each<[string, DomainXmlEdits, string]>([
    ['<memory>1</memory>', { memory: 256, maxmem: 512 }, "<currentMemory unit='MiB'>256</currentMemory>"],
    ['', { uuid: 'u', vcpus: 3 }, '<uuid>u</uuid><vcpu>3</vcpu>'],
    ['<devices/>', { disks: [disk('xvda', true)] }, "<target dev='xvda' bus='xen'/><readonly/></disk></devices>"],
    [
      '<devices/>',
      { disks: [disk('vda')], vifs: [{}] },
      "<target dev='vda' bus='virtio'/></disk><interface type='network'>",
    ],
    [
      "<devices><interface type='user'/></devices>",
      { vifs: [{ mac: '52:54:00:00:cf:fe', bridge: 'br0' }] },
      "<interface type='bridge'><mac address='52:54:00:00:cf:fe'/><source bridge='br0'/></interface></devices>",
    ],
    ['<devices></devices>', { vifs: [{ bridge: 'br0' }] }, "<interface type='bridge'><source bridge='br0'/><model"],
  ])('%s', (inner, edits, expected) => {
    const edited = edit(`<domain><name>a</name>${inner}</domain>`, edits);
    expect(edited.replace(/\n */g, '')).toContain(expected);
    expect(edit(edited, edits)).toBe(edited);
  });
});

describe('rejects', () => {
  test.each<[string, DomainXmlEdits, string]>([
    ['<domain>\n<name>a</domain>', { name: 'b' }, 'molly.xml:2:'],
    ['<!-- a -->\r\n\r\n <network/>', { name: 'b' }, 'molly.xml:3:2: the root element must be <domain>, not <network>'],
    [
      running,
      { disks: [{ path: '/a', device: 'sda' }] },
      'molly.xml: disk sda: this device name is already used by a cdrom',
    ],
    ['<domain/>', { vifs: [{}] }, 'molly.xml: <devices> is missing'],
    ['<domain/>', { name: 'a\u0007' }, 'contains a character that is not allowed in XML'],
  ])('%#', (text, edits, message) => {
    expect(() => edit(text, edits)).toThrow(InvalidInputError);
    expect(() => edit(text, edits)).toThrow(message);
  });
});

describe('the ownership marker', () => {
  const marker = { lab: 'lolcats', guest: 'molly', uuid: parseDomainXml(running).uuid, given: 'vcpus=1' };
  const attributes = `lab='lolcats' guest='molly' uuid='${marker.uuid}' given='vcpus=1'`;
  const element = `<lab:guest xmlns:lab='urn:cluster-lab' ${attributes}/>`;

  test('is valid only if the domain’s name and UUID match, because virt-clone copies it', () => {
    const { name, uuid } = parseDomainXml(running);
    const marked = addDomainOwnershipMarker(running, { ...marker, guest: name, uuid });
    expect(parseDomainXml(marked).mark?.lab).toBe('lolcats');
    expect(parseDomainXml(marked.replace(/<name>[^<]+/, '<name>keepme')).mark).toBeUndefined();
    expect(parseDomainXml(marked.replace(/<uuid>[^<]/, '<uuid>0')).mark).toBeUndefined();
  });

  test('is added to other metadata', () => {
    const marked = addDomainOwnershipMarker(running, marker);
    expect(parseDomainXml(marked.replace('<name>Default', '<name>molly')).mark).toEqual(marker);
    expect(diffChangedLines(running, marked)).toBe(`+    ${element}`);
    expect(addDomainOwnershipMarker(marked, marker)).toBe(marked);
  });

  test('replaces an old marker', () => {
    const marked = addDomainOwnershipMarker(running, marker);
    expect(
      addDomainOwnershipMarker(
        addDomainOwnershipMarker(running, { ...marker, lab: 'old', guest: 'frederick' }),
        marker,
      ),
    ).toBe(marked);
  });

  test.each(['', '\n  <metadata/>'])('creates <metadata> if it is missing or empty: %j', (metadata) => {
    expect(addDomainOwnershipMarker(`<domain>\n  <name>a</name>${metadata}\n</domain>`, marker)).toBe(`<domain>
  <name>a</name>
  <metadata>
    ${element}
  </metadata>
</domain>`);
  });
});

test('a copy has separate UEFI variables and does not write to the original’s logs', () => {
  const nvram = "<nvram template='/usr/share/OVMF/VARS.fd'>/var/lib/libvirt/qemu/nvram/Default_VARS.fd</nvram>";
  const log = "<log file='/var/log/default.log'/>";
  const original = running
    .replace("<boot dev='hd'/>", nvram)
    .replace("<serial type='pty'>", `<serial type='pty'>${log}`);
  const edited = editDomainXml(original, { name: 'molly' }, 'Default');
  expect(edited).toContain("<nvram template='/usr/share/OVMF/VARS.fd'></nvram>");
  expect(edited).toContain("<log file='/var/log/default.log.molly'/>");
  expect(editDomainXml(original, { name: 'Default' }, 'Default')).toBe(original);
});
