import { dirname } from 'node:path';
import { type Guest, getTotalGuestMemoryMiB, type Lab } from '../../../config/lab.ts';
import { sandboxHostAddress } from './image.ts';

/** The memory reserved for dom0. It boots with all the memory, and xl balloons it down as guests start. */
const dom0MemoryMiB = 2048;

const xenOptions =
  'loglvl=warning ucode=no spec-ctrl=no bootscrub=no smt=1 dom0_max_vcpus=2 com1=115200,8n1 console=com1';
const linuxOptions =
  'root=/dev/vda rw console=hvc0 net.ifnames=0 ' +
  'mitigations=off norandmaps cryptomgr.notests systemd.default_timeout_start_sec=900';

/** Returns the memory size of the VM that runs Xen: dom0's share plus at least 2 GiB for the guests. */
export const getXenVmMemoryMiB = (lab: Lab): number => dom0MemoryMiB + Math.max(2048, getTotalGuestMemoryMiB(lab));

const emulatedCpuXml = `<cpu mode='custom' match='exact'>
    <model fallback='forbid'>Westmere</model>
    <feature policy='disable' name='monitor'/>
  </cpu>`;

/**
 * Renders the libvirt domain XML for the VM that runs Xen and dom0. They boot through QEMU's multiboot loader,
 * which libvirt has no elements for, so its options go in `qemu:commandline`. See docs/internals/decisions/001 for
 * the choice of CPU model.
 */
export function renderDom0DomainXml(
  { disks }: Lab,
  { disk, memoryMiB, vcpus }: Guest,
  consoleLog: string,
  isKvm: boolean,
): string {
  const images = dirname(disk);
  const qemuArgs = [
    '-kernel',
    `${images}/xen.elf`,
    '-append',
    xenOptions,
    // The multiboot modules, separated by a comma: Linux with its options, and its initrd.
    '-initrd',
    `${images}/vmlinuz ${linuxOptions},${images}/initrd.img`,
  ];
  // vda is dom0's root disk. vdb holds the guest images (see `planDom0Disks`).
  const drives = [disk, ...disks.map(({ path }) => path)].map(
    (path, n) => `
    <disk type='file' device='disk'>
      <driver name='qemu' type='raw' cache='unsafe' discard='unmap'/>
      <source file='${path}'/>
      <target dev='vd${'ab'.charAt(n)}' bus='virtio'/>
    </disk>`,
  );
  return `<domain type='${isKvm ? 'kvm' : 'qemu'}' xmlns:qemu='http://libvirt.org/schemas/domain/qemu/1.0'>
  <name>dom0</name>
  <memory unit='MiB'>${memoryMiB}</memory>
  <vcpu>${vcpus}</vcpu>
  <os>
    <type arch='x86_64' machine='pc'>hvm</type>
  </os>
  <features>
    <acpi/>
    <apic/>${isKvm ? '' : "\n    <tcg>\n      <tb-cache unit='MiB'>1024</tb-cache>\n    </tcg>"}
  </features>
  ${isKvm ? "<cpu mode='host-passthrough'/>" : emulatedCpuXml}
  <clock offset='utc'/>
  <on_reboot>destroy</on_reboot>
  <devices>${drives.join('')}
    <interface type='ethernet'>
      <source>
        <ip address='${sandboxHostAddress}' family='ipv4' prefix='30'/>
      </source>
      <model type='virtio'/>
    </interface>
    <serial type='pty'>
      <log file='${consoleLog}' append='on'/>
    </serial>
    <rng model='virtio'>
      <backend model='random'>/dev/urandom</backend>
    </rng>
    <controller type='usb' model='none'/>
    <memballoon model='none'/>
  </devices>
  <qemu:commandline>${qemuArgs.map((value) => `\n    <qemu:arg value='${value}'/>`).join('')}
  </qemu:commandline>
</domain>
`;
}
