import { cloudSystem, withoutSelinux } from '../cloud.ts';
import prepare from './prepare.sh';

/**
 * Cloud images of Red Hat Enterprise Linux 9 and its rebuilds. Not tested.
 * The names of the packages come from "Clusters from Scratch", which uses AlmaLinux 9.
 */
export const redHat9 = cloudSystem({
  kernel: 'kernel-modules',
  names: { 'pacemaker-cli-utils': 'pacemaker-cli', 'dlm-controld': 'dlm' },
  prepare,
  files: withoutSelinux,
});
