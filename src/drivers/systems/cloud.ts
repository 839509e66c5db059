import type { Guest, Image, Lab } from '../../config/lab.ts';
import { cardsOf, wayOut } from '../../config/networks.ts';
import { hostPaths } from '../../config/paths.ts';
import { markLine } from '../../formats/seal.ts';
import type { CloudImage } from '../../steps/cloud-image.ts';
import type { GuestFile } from '../../steps/guest-files.ts';
import { imageMark } from '../../steps/installed-image.ts';
import { imageKey } from '../../steps/system-image.ts';
import { bootState } from '../../facts/machine.ts';
import { installsIn, type Needs, type SystemDriver, systemdFiles } from './system-driver.ts';

/** What is special to the cloud images of one distribution. */
export interface Distribution {
  /**
   * The package that has all modules of the kernel.
   * lab installs it because the kernels of cloud images lack gfs2 and dlm.
   */
  readonly kernel: string;
  /** The distribution's names for Debian's packages, if they differ. */
  readonly names: Readonly<Record<string, string>>;
  /** A script for sh that installs the packages in its arguments, and makes /boot/vmlinux and /boot/initrd.img. */
  readonly prepare: string;
  /** Files for the image. @param modules the kernel modules for the disks and the network card */
  files(modules: readonly string[]): CloudImage['files'];
}

/**
 * The file that disables SELinux in an image.
 * Programs could not read lab's files otherwise, because these have no SELinux labels.
 */
export const withoutSelinux = () => [{ path: '/etc/selinux/config', mode: 0o644, text: 'SELINUX=disabled\n' }];

/**
 * A cloud image with the cluster's packages, which do not start at boot. Undefined if lab.yaml names no cloud image.
 */
export function cloudImage(
  { archive }: Lab,
  { install, packages }: Image,
  needs: Needs,
  distribution: Distribution,
): CloudImage | undefined {
  if (install.by !== 'cloud') return undefined;
  const { kernel, names, prepare } = distribution;
  const image: CloudImage = {
    from: install.from,
    sha256: install.sha256,
    proxy: archive.proxy,
    packages: [kernel, 'rsync', ...needs.packages.map((name) => names[name] ?? name), ...packages],
    prepare,
    // fstab is empty, because the kernel mounts the root file system, and lab copies no other partition of
    // the cloud image.
    files: [{ path: '/etc/fstab', mode: 0o644, text: '' }, ...distribution.files(needs.modules), ...needs.files],
    hooks: [
      ...(needs.offAtBoot.length > 0 ? [`chroot "$1" systemctl disable ${needs.offAtBoot.join(' ')}`] : []),
      ...needs.hooks,
    ],
  };
  const mark = { path: imageMark, mode: 0o644, text: `cloud ${imageKey(image)}\n` };
  return { ...image, files: [...image.files, mark] };
}

/**
 * The configuration of cloud-init.
 * It keeps cloud-init from changing files that lab writes, and sets the proxy for packages.
 */
const userData = (lab: Lab) => `#cloud-config
${markLine(lab.name)}
disable_root: false
manage_etc_hosts: false
preserve_hostname: true
ssh_deletekeys: false
ssh_genkeytypes: [${hostPaths(lab).keyType}]
${lab.archive.proxy === undefined ? '' : `apt: { http_proxy: '${lab.archive.proxy}' }\n`}`;

/**
 * The files that give a clone its name, network and keys.
 * cloud-init reads /var/lib/cloud/seed/nocloud (its data source NoCloud).
 */
export function cloudIdentity(lab: Lab, guest: Guest): readonly GuestFile[] {
  const { gateway, dns } = wayOut(lab);
  const cards = cardsOf(lab, guest).map(({ network, mac, address }, n) => ({
    type: 'physical',
    name: `eth${n}`,
    mac_address: mac,
    subnets: [
      {
        type: 'static',
        address: `${address}/${network.prefix}`,
        gateway: gateway?.network === network ? gateway.address : undefined,
        dns_nameservers: n === 0 && dns.length > 0 ? dns : undefined,
      },
    ],
  }));
  const seed = (name: string, text: string) => ({ path: `/var/lib/cloud/seed/nocloud/${name}`, mode: 0o600, text });
  // cloud-init reads YAML. JSON is valid YAML, also with a comment above it.
  const marked = (value: unknown) => `${markLine(lab.name)}\n${JSON.stringify(value, undefined, 2)}\n`;
  return [
    seed('meta-data', marked({ 'instance-id': guest.uuid })),
    seed('network-config', marked({ version: 1, config: cards })),
    seed('user-data', userData(lab)),
    ...systemdFiles(lab, guest),
  ];
}

/**
 * Makes the driver of a distribution that lab can install only from a cloud image.
 * For a distribution that is based on Debian, pass `debianCloud` (debian/index.ts) and what differs.
 */
export const cloudSystem = (distribution: Distribution): SystemDriver => ({
  stacks: ['pacemaker', 'none'],
  rules: (spec) =>
    installsIn(spec)
      .filter(({ by }) => by !== 'cloud' && by !== 'oci')
      .map(({ by, path }) => ({ path, found: by, expected: 'cloud, with a cloud image of this system' })),
  image: (lab, image, needs) => cloudImage(lab, image, needs, distribution),
  identity: cloudIdentity,
  bootState,
});
