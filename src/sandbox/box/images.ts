import { createHash } from 'node:crypto';
import { dirname } from 'node:path';
import type { Archive, Image } from '../../lab/lab.ts';
import { command } from '../../model/change.ts';
import { type DebianImage, installDebian } from '../../steps/debian-image.ts';
import { imageMark } from '../../steps/installed-image.ts';
import { buildImage, ext4Of, imageKey, type SystemImage } from '../../steps/system-image.ts';
import { type Build, imageName } from '../cached-image.ts';
import { fenceBox } from './power.ts';

/** The settings of libvirt in the box. QEMU runs as root of the box, because other users of the box may not open /dev/kvm. */
const qemu = 'user = "root"\ngroup = "root"\nnamespaces = []\ncgroup_controllers = []\nremember_owner = 0\n';
/**
 * System calls that return at once and do nothing in libvirt and QEMU. With setgroups(2), libvirt would drop the group that may open
 * /dev/kvm. The other calls wait for the disk. Guests are faster without them, and only a crash of the machine can lose their data.
 */
const skippedCalls = ['setgroups', 'fsync', 'fdatasync', 'msync', 'sync', 'syncfs', 'sync_file_range'];
const ignoredCalls = `[Service]\nSystemCallFilter=~${skippedCalls.map((name) => `${name}:0`).join(' ')}\n`;

/** The hosts of a lab log in to each other with this key. Only labs with several hosts have it, so only they run sshd. */
const sharedKey = '/root/.ssh/id_ed25519';
const onlyWithKey = `[Unit]\nConditionPathExists=${sharedKey}\n`;

/** A Debian system with libvirt, QEMU and fence_virtd, but without a kernel. It is the same for every lab. */
export function boxImage(packages: readonly string[], archive: Archive): DebianImage {
  const cluster = packages.includes('pacemaker') ? ['corosync.service', 'pacemaker.service'] : [];
  const basics = ['systemd-sysv', 'dbus', 'procps', 'netbase', 'kmod', 'nftables', 'openssh-server', 'socat'];
  return {
    suite: 'bookworm',
    archive,
    packages: [...new Set([...basics, ...packages])],
    files: [
      fenceBox,
      { path: '/etc/libvirt/qemu.conf', mode: 0o600, text: qemu },
      { path: '/etc/systemd/system/libvirtd.service.d/cluster-lab.conf', mode: 0o644, text: ignoredCalls },
      { path: '/etc/ssh/sshd_config.d/cluster-lab.conf', mode: 0o644, text: `HostKey ${sharedKey}\n` },
      { path: '/etc/systemd/system/ssh.service.d/cluster-lab.conf', mode: 0o644, text: onlyWithKey },
      // slirp4netns(1) answers DNS queries at this address.
      { path: '/etc/resolv.conf', mode: 0o644, text: 'nameserver 10.0.2.3\n' },
    ],
    disable: ['libvirt-guests.service', 'fence_virtd.service', ...cluster],
    enable: [],
    // In a user namespace, nobody may mount these file systems or set most sysctls.
    mask: ['sys-kernel-debug.mount', 'sys-kernel-tracing.mount', 'systemd-sysctl.service'],
    // Remove the name of the machine, which mmdebstrap(1) copied. Otherwise systemd would replace the name that lab gives the box.
    hooks: ['rm -f "$1"/etc/hostname'],
  };
}

/** How to build the root directory of the box. */
export const hostRoot = (image: DebianImage): Build => ({
  name: imageName('box', imageKey(image)),
  build: (root, work) => installDebian(image, { work, root }),
});

export interface GuestImage {
  readonly image: Image;
  /** The system to install. Undefined if lab does not install the image. */
  readonly system: SystemImage | undefined;
  /** Files that the host needs to boot guests (HypervisorDriver.bootFiles). */
  readonly bootFiles: readonly (readonly [string, string])[];
  /** The directory on the host with the system, which all guests share (HypervisorDriver.systemOf). */
  readonly directory?: string;
}

/**
 * How to build an image for guests. `root` in its directory has the same paths as the host.
 *
 * Containers share one system, which is also in `root`. Their image contains only the file that describes this system. Each guest gets a copy of
 * the image, and lab writes the guest's files into this copy.
 */
export function guestsRoot({ image: { path, bytes }, system, bootFiles, directory }: GuestImage): Build {
  const contents = JSON.stringify([system && imageKey(system), path, bytes, bootFiles]);
  return {
    name: imageName('guests', createHash('sha256').update(contents).digest('hex').slice(0, 16)),
    build(root, work) {
      // The guests are containers.
      if (directory !== undefined && system && 'suite' in system) {
        const installed = `${root}${directory}/root`;
        const mark = `${work}/mark`;
        return [
          command(['install', '-d', '-m', '0755', root + dirname(path), dirname(installed)]),
          // libvirtd looks for its hook only when it starts. lab writes the content later (container/programs.ts).
          command(['install', '-D', '/dev/null', `${root}/etc/libvirt/hooks/qemu`]),
          ...installDebian(system, { work, root: installed }),
          command(['install', '-D', '-m', '0644', installed + imageMark, mark + imageMark]),
          command(ext4Of(mark, root + path, bytes)),
        ];
      }
      const keep = bootFiles.map(([from, to]) => [from, root + to] as const);
      return [
        command(['install', '-d', '-m', '0755', root + dirname(path)]),
        ...(system ? buildImage(system, { work, output: root + path, bytes, keep }) : []),
      ];
    },
  };
}
