import { getHostPaths } from '../../../config/paths.ts';
import { MiB } from '../../../config/sizes.ts';
import { decodeText } from '../../../model/change.ts';
import type { ClusterDriver } from '../cluster-driver.ts';
import { checkQuorumAfterRemoval } from '../quorum.ts';
import { validateGfs2Config } from '../gfs2.ts';
import { initialCibFile } from './cib.ts';
import {
  renderCorosyncConf,
  corosyncPaths,
  canReloadCorosyncConf,
  mergeCorosyncConf,
} from './cluster/corosync-conf.ts';
import { getFenceDelaySeconds } from './fencing/delay.ts';
import { listVirtualIps } from './resource-file/virtual-ips.ts';
import { listResourceFilePackages } from './resource-file/format.ts';
import { fenceTimingCheck, fencingResourcesCheck } from './fencing/checks.ts';
import { buildSbdGuestFiles } from './cluster/quorum-disk.ts';
import { readIfReachable } from '../../../model/errors.ts';
import { pacemakerRunningCheck, corosyncFilesInSyncCheck } from './diagnosis/checks.ts';
import { pacemakerReader } from './reader.ts';
import { usesManagedFencing } from './resource-file/scan.ts';
import { checkVotequorumSettings } from './cluster/votequorum.ts';

/**
 * After a node is fenced, dlm_controld asks Pacemaker to confirm that it is off. Debian 13 ships Pacemaker 3, but
 * its dlm_controld (4.3.0-3) looks for the Pacemaker 2 library. The new library has the same functions, so a
 * symlink is enough. `$1` is the image's root directory.
 *
 * ln(1) fails harmlessly on Debian 12, where the old library exists, and on arm64, where lab has no VMs (only VMs
 * run dlm_controld).
 */
const linkStonithLibraryHook = 'ln -s libstonithd.so.56 "$1"/usr/lib/x86_64-linux-gnu/libstonithd.so.26 || true';

const { conf: confPath, key: keyPath } = corosyncPaths;

/** The modern stack: corosync 3 with Pacemaker 2.1 or 3. */
export const pacemakerDriver: ClusterDriver = {
  configKeys: [
    ...['consensus', 'wait_for_all', 'last_man_standing', 'auto_tie_breaker'].map((key) => `cluster.${key}`),
    ...['resources', 'bootstrap', 'rejoin', 'health'].map((key) => `cluster.${key}`),
    'fencing.replace',
  ],
  // mkfs.gfs2 3.5 fits 2 journals in 40 MiB and 16 in 320 MiB (measured). It limits names to 30 characters
  // (mkfs.gfs2(8)).
  rules: (spec) => validateGfs2Config(spec, { bytesPerJournal: 20 * MiB, maxNameLength: 30 }),
  checkSettings: checkVotequorumSettings,
  reportFiles: { 'cib.xml': ['cibadmin', '--query'] },

  packages: ({ cluster: { tieBreaker } }) => [
    'corosync',
    'pacemaker',
    'pacemaker-cli-utils',
    'resource-agents',
    'dlm-controld',
    'gfs2-utils',
    // The dlm and filesystem resource agents call killall and fuser.
    'psmisc',
    // Pacemaker does not start if sbd is installed but unconfigured, so only install it for a tiebreaker.
    ...(tieBreaker ? ['sbd'] : []),
  ],
  programs: [
    {
      name: 'corosync',
      files: ['corosync', 'corosync-cfgtool', 'corosync-cmapctl', 'corosync-quorumtool', 'corosync.service'],
      packages: ['corosync', 'corosync', 'corosync'],
    },
    {
      name: 'pacemakerd',
      files: ['pacemakerd', 'pacemaker.service'],
      packages: ['pacemaker', 'pacemaker', 'pacemaker'],
    },
    {
      name: 'crm_mon',
      files: ['crm_mon', 'crm_resource', 'cibadmin', 'stonith_admin'],
      packages: ['pacemaker-cli-utils', 'pacemaker-cli', 'pacemaker-cli'],
    },
  ],
  offAtBoot: ['corosync.service', 'pacemaker.service', 'dlm.service'],
  // Pacemaker only reads the CIB file if it is owned by hacluster.
  image: {
    files: [initialCibFile],
    hooks: [`chroot "$1" chown hacluster:haclient ${initialCibFile.path}`, linkStonithLibraryHook],
  },

  async readClusterName(host) {
    const text = decodeText(await host.readFile(confPath));
    return /^\s*cluster_name:\s*(\S+)/m.exec(text ?? '')?.[1];
  },

  ...pacemakerReader,

  // `pcs cluster setup` and `crm cluster init` generate a new key.
  async isReplaced({ on }, lab) {
    const keys = lab.guests.map(({ name }) => readIfReachable(() => on(name).digest(keyPath)));
    const [labKey, ...found] = await Promise.all([on(lab.firstHost.name).digest(getHostPaths(lab).authkey), ...keys]);
    return found.some((key) => key !== undefined) && !found.includes(labKey);
  },

  guestFiles(lab) {
    const text = renderCorosyncConf(lab);
    const keep = (found: string) => mergeCorosyncConf(found, text);
    // Whether corosync can apply the change without a restart.
    const live = (found: string) => canReloadCorosyncConf(found, keep(found));
    const key = { path: keyPath, mode: 0o400, from: getHostPaths(lab).authkey };
    return [...buildSbdGuestFiles(lab), { path: confPath, mode: 0o644, text, keep, live }, key];
  },

  checkReconfigurable: checkQuorumAfterRemoval,

  checks: (lab, agents) => [
    corosyncFilesInSyncCheck(lab),
    pacemakerRunningCheck(lab),
    fencingResourcesCheck(lab, agents),
    fenceTimingCheck(lab, agents),
  ],

  fenceDelay: (lab, agent, node) => (usesManagedFencing(lab) ? getFenceDelaySeconds(lab, agent, node) : 0),
  listVirtualIps,
  packagesForResources: listResourceFilePackages,
  // On Debian 13, pcsd alone exhausts a guest's default memory.
  unneededServices: { pcs: ['pcsd.service', 'pcsd-ruby.service'] },
};
