import { expect, test } from 'vitest';
import { getDrivers } from '../../../../src/drivers/index.ts';
import { parseLab } from '../../../../src/labs/parse-lab.ts';
import { convertDomainToEmulation, convertDomainToKvm } from '../../../../src/drivers/hypervisors/kvm/emulation.ts';
import type { HostReaders } from '../../../../src/model/step.ts';

/** A domain definition as printed by libvirt 9, with manual additions. */
const editedDomainXml = `<domain type='kvm' id='3'>
  <name>molly</name>
  <description>mine</description>
  <os>
    <type arch='x86_64' machine='pc-i440fx-7.2'>hvm</type>
    <kernel>/guests/my.kernel</kernel>
    <cmdline>root=/dev/vda quiet mine=1</cmdline>
  </os>
  <features>
    <acpi/>
    <pae/>
  </features>
  <cpu mode='host-passthrough' check='none' migratable='on'>
    <topology sockets='1' dies='1' cores='2' threads='1'/>
    <feature policy='disable' name='vmx'/>
  </cpu>
  <devices>
    <watchdog model='i6300esb' action='reset'/>
  </devices>
</domain>
`;

test('emulation changes only the KVM-specific lines of a domain', () => {
  const after = convertDomainToEmulation(editedDomainXml).split('\n');
  const before = editedDomainXml.split('\n');
  expect(before.filter((line) => !after.includes(line))).toEqual([
    "<domain type='kvm' id='3'>",
    '    <cmdline>root=/dev/vda quiet mine=1</cmdline>',
    "  <cpu mode='host-passthrough' check='none' migratable='on'>",
    "    <feature policy='disable' name='vmx'/>",
  ]);
  expect(after.filter((line) => !before.includes(line)).map((line) => line.trim())).toEqual([
    "<domain type='qemu' id='3'>",
    '<cmdline>root=/dev/vda quiet mine=1 norandmaps no_timer_check</cmdline>',
    '<tcg>',
    "<tb-cache unit='MiB'>256</tb-cache>",
    '</tcg>',
    "<cpu mode='custom' match='exact'>",
    "<model fallback='forbid'>Westmere</model>",
    '<metadata>',
    "<lab-kvm:cpu xmlns:lab-kvm='urn:cluster-lab:kvm' mode='host-passthrough' check='none' migratable='on'>",
    "<feature policy='disable' name='vmx'/>",
    '</lab-kvm:cpu>',
    '</metadata>',
    "<qemu:capabilities xmlns:qemu='http://libvirt.org/schemas/domain/qemu/1.0'>",
    "<qemu:del capability='cpu-unavailable-features'/>",
    '</qemu:capabilities>',
  ]);
});

test.each([
  ['a custom CPU', editedDomainXml],
  ['the default CPU', editedDomainXml.replace(/<cpu [^]*<\/cpu>/, "<cpu mode='host-passthrough'/>")],
])('switching back to KVM restores a domain with %s', (_, xml) => {
  expect(convertDomainToKvm(convertDomainToEmulation(xml))).toBe(xml);
});

test.each([
  ['has', {}, 'kvm'],
  ['does not have', undefined, 'qemu'],
])('the base domain type suits a host that %s /dev/kvm', async (_, device, type) => {
  const lab = parseLab('hypervisor: kvm\nguests: {molly: {}}', 'lab.yaml');
  const readers = { host: { stat: async () => device } } as unknown as HostReaders;
  expect(await getDrivers(lab).hypervisor.defaultDomainFile(readers, lab)).toContain(`<domain type='${type}'>`);
});
