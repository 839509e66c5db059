import { basename, join } from 'node:path';
import type { PackageArchive, Disk, SandboxMachine } from '../../../config/lab.ts';
import { command } from '../../../model/change.ts';
import { type DebianImageSpec, skipSshdConfigTestDropIn } from '../../../steps/images/debian-image.ts';
import { planDiskImageBuild, createExt4ImageArgv, computeImageCacheKey } from '../../../steps/images/disk-image.ts';
import { type ImageBuildSpec, getCachedImageName } from '../cached-image.ts';
import { inMountNamespaceArgv } from '../namespaces.ts';

/** The packages that dom0 needs in addition to those required by the recipes. */
const basePackages = [
  'xen-system-amd64',
  'qemu-system-xen',
  'systemd-sysv',
  'udev',
  'dbus',
  'openssh-server',
  'bridge-utils',
  'ifupdown',
  'netbase',
  'kmod',
  'procps',
  'psmisc',
  'linux-image-amd64',
  'tiny-initramfs',
  'uuid-runtime',
  'nftables',
];

/** The addresses on the link between dom0 and the sandbox host. They are link-local, so no lab subnet can clash. */
export const dom0Address = '169.254.0.2';
export const sandboxHostAddress = '169.254.0.1';

const interfaces = `auto lo
iface lo inet loopback
auto eth0
iface eth0 inet static
	address ${dom0Address}/30
source /etc/network/interfaces.d/*
`;

/**
 * Paths on the sandbox host. The private key is used to log in to dom0 and doubles as dom0's SSH host key, which
 * the known_hosts file trusts.
 */
export const dom0SshKeyPath = '/root/dom0_ed25519';
export const dom0KnownHostsPath = '/root/dom0_known_hosts';

/** A faster SSH key exchange. Without KVM, the post-quantum default accounts for a third of the connection time. */
const keyExchange = 'KexAlgorithms curve25519-sha256';

const sshdConfig = `PasswordAuthentication no\nUsePAM no\nHostKey ${dom0SshKeyPath}\n${keyExchange}\n`;

/**
 * Specifies the dom0 image, which is the same for every lab. Xen uses Debian's defaults, so xendomains is enabled.
 */
export function createDom0ImageSpec(packages: readonly string[], archive: PackageArchive): DebianImageSpec {
  return {
    suite: 'bookworm',
    archive,
    packages: [...new Set([...basePackages, ...packages])],
    // Load the NIC driver in the initrd. udev may load it too late, and networking.service does not wait for the
    // NIC.
    initrdModules: ['virtio_pci', 'virtio_blk', 'virtio_net', 'ext4'],
    files: [
      { path: '/etc/network/interfaces', mode: 0o644, text: interfaces },
      skipSshdConfigTestDropIn,
      { path: '/etc/ssh/sshd_config.d/cluster-lab.conf', mode: 0o644, text: sshdConfig },
      { path: '/etc/ssh/ssh_config.d/cluster-lab.conf', mode: 0o644, text: `${keyExchange}\n` },
    ],
    excludedDirectories: ['/usr/share/doc', '/usr/share/man/*'],
    disable: [],
    enable: [],
    // Do not record logins and boots in utmp, which nothing on dom0 reads.
    mask: ['systemd-update-utmp.service', 'systemd-update-utmp-runlevel.service'],
    hooks: [
      // Log the guest consoles. The init script mentions XENCONSOLED_TRACE in a comment but ignores the variable.
      'mkdir -p "$1"/var/log/xen/console && ' +
        'echo \'XENCONSOLED_ARGS="--log=guest --log-dir=/var/log/xen/console"\' >> "$1"/etc/default/xen',
      // Unpack Xen, because QEMU's multiboot loader cannot read the gzip file.
      'zcat "$1"/boot/xen-*-amd64.gz > "$1"/boot/xen.elf',
      'ln "$1"/boot/vmlinuz-* "$1"/boot/vmlinuz && ln "$1"/boot/initrd.img-* "$1"/boot/initrd.img',
    ],
  };
}

/** Describes how to build dom0's disk and the files that QEMU boots. */
export function createDom0BuildSpec(image: DebianImageSpec): ImageBuildSpec {
  return {
    name: getCachedImageName('dom0', computeImageCacheKey(image)),
    build(root, work) {
      const keep = ['xen.elf', 'vmlinuz', 'initrd.img'].map((name) => [`/boot/${name}`, join(root, name)] as const);
      return [
        command(['install', '-d', '-m', '0700', root]),
        ...planDiskImageBuild(image, { work, output: join(root, 'xen.img'), bytes: 20 * 1024 ** 3, keep }),
      ];
    },
  };
}

/**
 * Returns the changes that pack the guest images in `staging` into a data disk for dom0, then replace the contents
 * of `staging` with that disk and dom0's files.
 * @param dom0 - the directory that holds dom0's files
 */
export function planDom0Disks(staging: string, dom0: string, { name, path, bytes = 0 }: Disk, machine: SandboxMachine) {
  const disk = `${staging}.${name}`;
  // dom0 has no user namespace, so its images belong to root.
  const createDisk = [
    'sh',
    '-c',
    'chown -R 0:0 "$0" && exec "$@"',
    staging,
    ...createExt4ImageArgv(staging, disk, bytes),
  ] as const;
  return [
    command(inMountNamespaceArgv(machine, createDisk), { why: `create a dom0 disk from the images in ${staging}` }),
    command(['rm', '-rf', staging]),
    command(['cp', '-aT', '--reflink=auto', '--sparse=always', dom0, staging]),
    command(['mv', disk, join(staging, basename(path))]),
  ];
}
