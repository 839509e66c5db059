import { parseClusterConf } from '../../../formats/cluster-conf.ts';
import { decodeText } from '../../../model/change.ts';
import { clusterRunningCheck, configInSyncCheck, startClusterFix } from '../checks.ts';
import type { ClusterDriver } from '../cluster-driver.ts';
import { readCmanView } from './cman-tool.ts';
import { checkCmanReconfigurable, buildClusterConfEdit, cmanClusterConfPath } from './configuration.ts';
import { cmanDaemonsCheck, readCmanProblems } from './daemons.ts';
import { validateCmanConfig } from './validate.ts';
import { buildFstabEdit } from './storage.ts';

/** The cookbook's stack: cman and rgmanager. */
export const cmanDriver: ClusterDriver = {
  lacksDefaultImage: true,
  configKeys: ['cluster.configVersion', 'cluster.services', 'dom0Cluster'],
  rules: validateCmanConfig,

  packages: () => ['cman', 'rgmanager', 'gfs2-utils', 'lvm2-cluster'],
  deferredEdits: (lab) => [buildClusterConfEdit(lab), ...(lab.storage ? [buildFstabEdit(lab.storage)] : [])],
  reportFiles: { 'cluster.conf': ['cat', cmanClusterConfPath] },

  async readClusterName(host) {
    const text = decodeText(await host.readFile(cmanClusterConfPath));
    return text && parseClusterConf(text, cmanClusterConfPath).name;
  },

  view: readCmanView,
  isMembershipOnly: true,
  readProblems: readCmanProblems,
  checkReconfigurable: checkCmanReconfigurable,
  checks: (lab) => [
    configInSyncCheck(lab, [cmanClusterConfPath], startClusterFix),
    cmanDaemonsCheck(lab),
    clusterRunningCheck(lab, readCmanView),
  ],
};
