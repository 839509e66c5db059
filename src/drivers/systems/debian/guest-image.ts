import { listServicePresets } from '../../../steps/disabled-services.ts';
import type { Image, Lab } from '../../../config/lab.ts';
import { toInlineScript } from '../../../model/sh.ts';
import { type DebianImageSpec, skipSshdConfigTestDropIn } from '../../../steps/images/debian-image.ts';
import { computeImageCacheKey } from '../../../steps/images/disk-image.ts';
import { imageMarkerPath } from '../../../steps/images/install-image.ts';
import { xenGuestKernelCmdline, kernelDependentUnits, type ImageRequirements } from '../system-driver.ts';
import copyCertificates from './copy-certificates.sh';
import unpackKernel from './unpack-kernel.sh';

/** Packages that every guest needs. This is the full kernel, because the cloud kernel has no gfs2 or dlm. */
const basePackages = [
  'linux-image-amd64',
  'systemd-sysv',
  'udev',
  'dbus',
  'openssh-server',
  'rsync',
  'iproute2',
  'iputils-ping',
  'netbase',
  'kmod',
  'procps',
  'tiny-initramfs',
  'xz-utils',
  'acpid',
];
/** Conveniences for users who log in to a guest. */
const interactivePackages = ['less', 'nano', 'vim-tiny'];
/** The base packages that containers do not need, since they have no kernel. */
const kernelPackages = ['linux-image-amd64', 'tiny-initramfs', 'xz-utils', 'acpid'];

/** Read by pygrub, if the user's template domain config file specifies that boot loader. */
const grubConfig = `set default=0
set timeout=0
menuentry 'Debian' {
  linux /boot/vmlinux ${xenGuestKernelCmdline}
  initrd /boot/initrd.img
}
`;

const coldplugUnit = 'systemd-udev-trigger.service';
/**
 * Triggers udev only for disks, NICs and the console. A full coldplug takes 30 s without KVM. The empty
 * `ExecStart=` clears the command that triggers all devices.
 */
const coldplugDropIn = `[Service]
ExecStart=
ExecStart=-udevadm trigger --type=devices --action=add --subsystem-match=block --subsystem-match=net
ExecStart=-udevadm trigger --type=devices --action=add --subsystem-match=tty --sysname-match=hvc0
`;

/**
 * These units load kernel modules at boot, which takes a second without KVM. The kernel loads the modules on demand
 * when a program opens their devices.
 */
const maskedUnits = [
  'modprobe@dm_mod.service',
  'modprobe@fuse.service',
  'modprobe@loop.service',
  'proc-sys-fs-binfmt_misc.automount',
  'sys-fs-fuse-connections.mount',
];

/** systemd generators (systemd.generator(7)) that guests do not need. */
const maskedGenerators = [
  'debug',
  'getty',
  'gpt-auto',
  'hibernate-resume',
  'integritysetup',
  'run',
  'ssh',
  'system-update',
  'tpm2',
  'veritysetup',
];

const emptyFile = (path: string) => ({ path, mode: 0o644, text: '' });

/** Lists the config files that lab adds to every Debian image. */
const listBaseFiles = (isContainer: boolean): DebianImageSpec['files'] => [
  // Empty, because the kernel mounts the root filesystem with its final options.
  emptyFile('/etc/fstab'),
  { path: '/boot/grub/grub.cfg', mode: 0o644, text: grubConfig },
  { path: '/etc/kernel/postinst.d/cluster-lab', mode: 0o755, text: unpackKernel },
  { path: `/etc/systemd/system/${coldplugUnit}.d/cluster-lab.conf`, mode: 0o644, text: coldplugDropIn },
  // An empty file masks a unit (systemd.unit(5)) or a generator (systemd.generator(7)) of the same name.
  ...maskedUnits.map((name) => emptyFile(`/etc/systemd/system/${name}`)),
  ...maskedGenerators.map((name) => emptyFile(`/etc/systemd/system-generators/systemd-${name}-generator`)),
  // Do not mount configfs at boot. It is mounted when dlm_controld starts.
  emptyFile('/etc/systemd/system/sysinit.target.wants/sys-kernel-config.mount'),
  // Containers do not start systemd-logind at boot. D-Bus activates it on demand.
  ...(isContainer ? [emptyFile('/etc/systemd/system/multi-user.target.wants/systemd-logind.service')] : []),
  // `virsh shutdown` presses a KVM guest's power button.
  // acpid must handle it, because systemd-logind does not see the button without a full coldplug.
  { path: '/etc/acpi/events/power', mode: 0o644, text: 'event=button/power.*\naction=/sbin/poweroff\n' },
  skipSshdConfigTestDropIn,
  // Tests run many commands in parallel. By default, sshd drops connections once ten logins are in progress
  // (sshd_config(5)).
  { path: '/etc/ssh/sshd_config.d/cluster-lab.conf', mode: 0o644, text: 'MaxStartups 200\n' },
];

/**
 * Replaces fence-agents with the agents for lab's devices. In Debian 13, it is a metapackage that pulls in over
 * 700 MiB of cloud SDKs, but not fence_sbd. That agent depends on sbd, which stops corosync unless it is configured.
 */
function splitFenceAgents(packages: readonly string[]): readonly string[] {
  const agents = ['apc-snmp', 'ipmilan', 'redfish', 'virsh', ...(packages.includes('sbd') ? ['sbd'] : [])];
  return packages.flatMap((name) => (name === 'fence-agents' ? agents.map((agent) => `${name}-${agent}`) : name));
}

/**
 * Describes a Debian image with a kernel, SSH and the cluster packages, whose services are disabled at boot.
 * Returns undefined for other install methods.
 */
export function buildDebianGuestImageSpec(
  { archive }: Lab,
  { install, packages, disabledServices }: Image,
  requirements: ImageRequirements,
): DebianImageSpec | undefined {
  if (install.by !== 'debian') return undefined;
  const { suite } = install;
  const usesHttps = archive.mirror?.startsWith('https:') === true;
  // Only containers need no kernel modules.
  const isContainer = requirements.modules.length === 0;
  const image: DebianImageSpec = {
    suite,
    archive,
    packages: [
      ...basePackages.filter((name) => !(isContainer && kernelPackages.includes(name))),
      ...interactivePackages,
      ...(usesHttps ? ['ca-certificates'] : []),
      ...(suite === 'trixie' ? splitFenceAgents(requirements.packages) : requirements.packages),
      ...packages,
    ],
    initrdModules: isContainer ? undefined : [...requirements.modules, 'ext4'],
    files: [...listBaseFiles(isContainer), ...requirements.files, ...listServicePresets(packages, disabledServices)],
    // The cluster-glue and rsync packages ship these daemons, but no guest needs them.
    disable: [...requirements.offAtBoot, 'logd.service', 'rsync.service'],
    // console-getty provides the console login. Unlike serial-getty, it does not wait for udev to find the
    // terminal.
    enable: ['systemd-networkd.service', 'console-getty.service'],
    mask: isContainer ? kernelDependentUnits : undefined,
    hooks: [
      ...(isContainer ? [] : ['ln -f "$1"/boot/initrd.img-* "$1"/boot/initrd.img']),
      'install -d -m 0700 "$1"/root/.ssh',
      // With this directory, pam_motd(8) would start four programs for each login.
      'rm -rf "$1"/etc/update-motd.d',
      ...(usesHttps ? [toInlineScript(copyCertificates)] : []),
      ...requirements.hooks,
    ],
  };
  const marker = { path: imageMarkerPath, mode: 0o644, text: `debian ${suite} ${computeImageCacheKey(image)}\n` };
  return { ...image, files: [...image.files, marker] };
}
