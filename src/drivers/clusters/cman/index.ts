import { readClusterConf } from '../../../formats/cluster-conf.ts';
import { textOf } from '../../../model/change.ts';
import { clusterRuns, sameConfiguration, startAgain } from '../checks.ts';
import type { ClusterDriver } from '../cluster-driver.ts';
import { cmanView } from './cman-tool.ts';
import { cmanChangeable, confEdit, confPath } from './configuration.ts';
import { cmanRules } from './rules.ts';
import { fstabEdit } from './storage.ts';

/** The cookbook's stack: cman and rgmanager. */
export const cman: ClusterDriver = {
  ownKeys: ['cluster.configVersion', 'cluster.services', 'dom0Cluster'],
  rules: cmanRules,

  packages: () => ['cman', 'rgmanager', 'gfs2-utils', 'lvm2-cluster'],
  laterEdits: (lab) => [confEdit(lab), ...(lab.storage ? [fstabEdit(lab.storage)] : [])],

  async clusterOf(host) {
    const text = textOf(await host.readFile(confPath));
    return text && readClusterConf(text, confPath).name;
  },

  view: cmanView,
  changeable: cmanChangeable,
  checks: (lab) => [sameConfiguration(lab, [confPath], startAgain), clusterRuns(lab, cmanView)],
};
