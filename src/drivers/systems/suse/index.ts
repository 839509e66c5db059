import { bootByDracut, cloudSystem, withoutSelinux } from '../cloud.ts';

/** Cloud images of openSUSE. Not tested. */
export const suse = cloudSystem({
  kernel: 'kernel-default',
  names: { 'pacemaker-cli-utils': 'pacemaker-cli', 'dlm-controld': 'libdlm', 'fence-virt': 'fence-agents' },
  // `--force-resolution` lets zypper remove kernel-default-base from the image, because it conflicts with kernel-default.
  install: `zypper --non-interactive install --no-recommends --force-resolution "$@"
zypper clean --all`,
  boot: bootByDracut,
  files: withoutSelinux,
});
