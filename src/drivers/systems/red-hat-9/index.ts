import { bootByDracut, cloudSystem, withoutSelinux } from '../cloud.ts';

/**
 * Cloud images of Red Hat Enterprise Linux 9 and its rebuilds. Not tested. The names of the packages come from "Clusters from Scratch",
 * which uses AlmaLinux 9.
 */
export const redHat9 = cloudSystem({
  kernel: 'kernel-modules',
  names: { 'pacemaker-cli-utils': 'pacemaker-cli', 'dlm-controld': 'dlm' },
  install: `dnf --assumeyes --setopt=install_weak_deps=False --enablerepo=highavailability,resilientstorage install "$@"
dnf clean all`,
  boot: bootByDracut,
  files: withoutSelinux,
});
