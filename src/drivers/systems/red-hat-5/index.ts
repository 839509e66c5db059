import ipaddr from 'ipaddr.js';
import { renderMarkerLine } from '../../../formats/ownership-marker.ts';
import { getEgressSettings } from '../../../config/networks.ts';
import type { LabSpec } from '../../../config/schema/index.ts';
import { legacyServerSettings } from '../../../util/legacy-ssh.ts';
import { buildGuestLoginFiles, buildResolvConfFiles, type SystemDriver } from '../system-driver.ts';

/**
 * Rejects a Debian image.
 * @param parentPath - the key path of the mapping that contains `image`
 */
function validateInstallMethod(method: string | undefined, parentPath: readonly string[], methods: string) {
  const message = 'a cman cluster cannot use a Debian image, because Debian does not ship cman';
  const hint = `provide a RHEL 5 image instead; supported install methods: ${methods}`;
  return method === 'debian' ? [{ path: [...parentPath, 'image', 'install'], message, hint }] : [];
}

const mountsUnsupportedError = {
  path: ['mounts'],
  at: 'key',
  message: 'not available for RHEL 5 guests, because their kernel does not support read-only bind mounts',
  hint: 'use setup.files to copy the directory instead',
} as const;

/** Created by rc.local, the last script to run at boot (RHEL 5 and 6 initscripts). */
const bootMarkerPath = '/var/lock/subsys/local';

/**
 * Rejects `setup.packages`, because lab does not install packages on these legacy systems.
 * @param path - the key path of the mapping that contains `setup`
 */
function validateNoPackages({ packages }: LabSpec['setup'], path: readonly string[]) {
  const hint = 'list the packages in the kickstart file, or add "yum -y install NAME" to setup.run';
  return packages.length > 0
    ? [{ path: [...path, 'setup', 'packages'], message: 'not supported for RHEL 5 guests', hint }]
    : [];
}

/** Checks whether the udev rules reserve the name eth0 for a NIC with a different MAC address. */
const isEth0ReservedForOtherNic = (rules: string, mac: string) =>
  rules
    .toLowerCase()
    .split('\n')
    .some((rule) => !rule.startsWith('#') && rule.includes('name="eth0"') && !rule.includes(mac.toLowerCase()));

/** A stock installation of RHEL 5 or 6: partitions, optionally LVM, init scripts and ifcfg files. */
export const redHat5Driver: SystemDriver = {
  stacks: ['cman'],
  lacksSystemd: true,
  localSshSettings: legacyServerSettings,
  rules: (spec) => [
    ...validateInstallMethod(spec.image.install.by, [], '"virtInstall", "copy", "none"'),
    ...Object.entries(spec.guests).flatMap(([name, { image }]) =>
      validateInstallMethod(image?.install.by, ['guests', name], '"copy"'),
    ),
    ...(spec.mounts.length > 0 ? [mountsUnsupportedError] : []),
    ...validateNoPackages(spec.setup, []),
    ...Object.entries(spec.guests).flatMap(([name, { setup }]) => validateNoPackages(setup, ['guests', name])),
  ],
  // The image is built by Red Hat's installer, not by lab.
  image: () => undefined,

  /**
   * ifcfg-eth0 must contain the guest's MAC address (the cookbook, Creating virtual machines 6). The base image's
   * udev rules are removed, because they would name the guest's NIC eth1.
   */
  identity(lab, guest, keys = []) {
    const marker = renderMarkerLine(lab.name);
    const { gateway } = getEgressSettings(lab);
    const ifcfg = `${marker}
DEVICE=eth0
HWADDR=${guest.mac.toUpperCase()}
BOOTPROTO=static
IPADDR=${guest.address}
NETMASK=${ipaddr.IPv4.subnetMaskFromPrefixLength(lab.network.prefix).toString()}
ONBOOT=yes
NM_CONTROLLED=no
${gateway ? `GATEWAY=${gateway.address}\n` : ''}`;
    return [
      { path: '/etc/sysconfig/network', mode: 0o644, text: `${marker}\nNETWORKING=yes\nHOSTNAME=${guest.name}\n` },
      { path: '/etc/sysconfig/network-scripts/ifcfg-eth0', mode: 0o644, text: ifcfg },
      // An adopted guest's NIC may have been configured under the name that those rules assigned.
      { path: '/etc/sysconfig/network-scripts/ifcfg-eth1', absent: true },
      {
        path: '/etc/udev/rules.d/70-persistent-net.rules',
        absent: true,
        isStale: (rules) => isEth0ReservedForOtherNic(rules, guest.mac),
      },
      ...buildResolvConfFiles(lab),
      // The files that lab writes have no SELinux labels. If SELinux were enforcing, sshd could not read them.
      { path: '/etc/selinux/config', mode: 0o644, text: `${marker}\nSELINUX=permissive\nSELINUXTYPE=targeted\n` },
      ...buildGuestLoginFiles(lab, guest, ['dsa', 'ecdsa']),
      ...keys,
    ];
  },

  async bootState(guest) {
    const done = (await guest.stat(bootMarkerPath)) !== undefined;
    return { done, message: done ? 'running' : `starting (${bootMarkerPath} does not exist yet)` };
  },
};
