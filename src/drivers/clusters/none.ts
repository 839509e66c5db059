import type { ClusterDriver } from './cluster-driver.ts';
import { getPrimaryGuest } from '../../config/lab.ts';
import { configInSyncCheck } from './checks.ts';
import { corosyncPaths } from './pacemaker/cluster/corosync-conf.ts';
import { fenceTimingCheck, fencingResourcesCheck } from './pacemaker/fencing/checks.ts';
import { pacemakerRunningCheck } from './pacemaker/diagnosis/checks.ts';
import { pacemakerReader } from './pacemaker/reader.ts';
import type { ConfigError } from '../../config/config-errors.ts';
import type { LabSpec } from '../../config/schema/index.ts';
import type { Hint } from '../../model/hint.ts';

/** `cluster.health` and `cluster.units` must be set together. */
function validateServiceKeys({ health, units }: LabSpec['cluster']): readonly ConfigError[] {
  if ((health === undefined) === (units === undefined)) return [];
  const requires = (key: string, other: string, hint: Hint): readonly ConfigError[] => [
    { path: ['cluster', key], at: 'key', message: `requires cluster.${other} to be set as well`, hint },
  ];
  if (units === undefined)
    return requires('health', 'units', "set cluster.units to a list of the service's systemd units, such as [etcd]");
  return requires(
    'units',
    'health',
    "set cluster.health to the path of a program that checks a node's health and prints the current leader",
  );
}

/**
 * The driver for `cluster.stack: none`. lab only creates the guests and verifies that they can fence each other. If
 * the user sets up a Pacemaker cluster on them, lab detects it.
 */
export const noClusterDriver: ClusterDriver = {
  ...pacemakerReader,
  configKeys: ['cluster.bootstrap', 'cluster.health', 'cluster.units'],
  rules: ({ cluster, storage = 'none' }) => [
    ...(storage === 'none'
      ? []
      : [{ path: ['storage'], message: 'GFS2 requires a cluster stack, but cluster.stack is "none"' }]),
    ...(cluster.tieBreaker === 'none'
      ? []
      : [
          {
            path: ['cluster', 'tieBreaker'],
            message: 'a tiebreaker requires a cluster stack, but cluster.stack is "none"',
          },
        ]),
    ...validateServiceKeys(cluster),
  ],
  packages: () => [],
  checks(lab, agents) {
    if (lab.guests.length === 0) return [];
    const syncFix = {
      message: 'copy the correct cluster configuration to all nodes, for example with pcs',
      command: 'pcs cluster sync',
      where: getPrimaryGuest(lab).name,
    };
    return [
      configInSyncCheck(lab, [corosyncPaths.conf], syncFix),
      pacemakerRunningCheck(lab),
      fencingResourcesCheck(lab, agents),
      fenceTimingCheck(lab, []),
    ];
  },
};
