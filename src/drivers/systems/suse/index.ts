import { cloudSystem, withoutSelinux } from '../cloud.ts';
import prepare from './prepare.sh';

/** Cloud images of openSUSE. Not tested. */
export const suse = cloudSystem({
  kernel: 'kernel-default',
  names: { 'pacemaker-cli-utils': 'pacemaker-cli', 'dlm-controld': 'libdlm', 'fence-virt': 'fence-agents' },
  prepare,
  files: withoutSelinux,
});
