import { readClusterConf } from '../../../formats/cluster-conf.ts';
import type { Lab } from '../../../config/lab.ts';
import type { Step } from '../../../model/step.ts';
import { textOf } from '../../../model/change.ts';
import { awaited, type How, type NamedHow, type Slot } from '../../../steps/step.ts';
import { rpms } from '../../rpms.ts';
import { clusterRuns, sameConfiguration, startAgain } from '../checks.ts';
import type { ClusterDriver } from '../cluster-driver.ts';
import { cmanView } from './cman-tool.ts';
import { clusterConfOn, cmanChangeable, confEdit, confPath, isTwoNode, versionTold } from './configuration.ts';
import { initService } from './init-service.ts';
import { makeQdisk, quorumVotes } from './quorum-disk.ts';
import { cmanRules } from './rules.ts';
import { cmanStorage, fstabEdit, gfs2Unmounted } from './storage.ts';

/** The services that must not start at boot. cman 3 does not start beside NetworkManager. */
const services = ['cman', 'clvmd', 'gfs2', 'rgmanager', 'qdiskd', 'NetworkManager'];

/** The cookbook's stack: cman and rgmanager. */
export const cman: ClusterDriver = {
  // A quorum disk of qdiskd has blocks for 16 nodes, and Red Hat supports no more.
  mostNodes: 16,
  ownKeys: ['cluster.configVersion', 'cluster.services', 'dom0Cluster'],
  rules: cmanRules,

  packages: () => ['cman', 'rgmanager', 'gfs2-utils', 'lvm2-cluster'],
  guestFiles: () => [2, 3, 4, 5].map((level) => ({ path: `/etc/rc.d/rc${level}.d`, absent: services })),
  laterEdits: (lab) => [confEdit(lab), ...(lab.storage ? [fstabEdit(lab.storage)] : [])],

  // cluster.conf tells fence_node(8) to reboot the node.
  fence: (node) => ['fence_node', node],

  noTrials: {
    split: 'bridges of its day cannot separate guests',
    off: 'fence_node reboots; fence_xvm -o off is --off --direct',
  },

  async clusterOf(host) {
    const text = textOf(await host.readFile(confPath));
    return text && readClusterConf(text, confPath).name;
  },

  view: cmanView,
  changeable: cmanChangeable,
  checks: (lab) => [sameConfiguration(lab, [confPath], startAgain), clusterRuns(lab, cmanView)],

  start(lab) {
    const { tieBreaker, services } = lab.cluster;
    return {
      packages: (slot) => rpms({ ...slot, title: `See the cluster packages on ${slot.on}` }, cman.packages(lab)),
      configuration: (slot) => clusterConfOn(slot, lab),
      version: versionTold,
      quorumDisk: tieBreaker && ((slot) => makeQdisk(slot, lab, tieBreaker)),
      membership: startedTogether(lab, 'cman'),
      quorum: { name: 'members', how: (slot) => allMembers(slot, lab) },
      quorumDaemon: tieBreaker && started('qdiskd'),
      quorumVotes: tieBreaker && ((slot) => quorumVotes(slot, lab)),
      manager: services && startedTogether(lab, 'rgmanager'),
    };
  },

  storage: cmanStorage,

  stop: {
    manager: stopped('rgmanager'),
    sharedDisk: { name: 'gfs2', how: gfs2Unmounted },
    quorumDaemon: stopped('qdiskd'),
    membership: stopped('cman'),
  },
};

function started(name: string): NamedHow {
  const how: How = (slot) => initService({ ...slot, title: `Start ${name} on ${slot.on}` }, { name, running: true });
  return { name, how };
}

function stopped(name: string): NamedHow {
  const how: How = (slot) => initService({ ...slot, title: `Stop ${name} on ${slot.on}` }, { name, running: false });
  return { name, how };
}

/** Starts a service on all guests at once, because the first node fences nodes that join later than post_join_delay. */
function startedTogether(lab: Lab, name: string): NamedHow {
  // `service cman start` returns when the cluster has quorum. A single node reaches quorum only with two_node.
  const together = isTwoNode(lab) ? undefined : name;
  return { name, how: (slot) => ({ ...started(name).how(slot), together }) };
}

function allMembers(slot: Slot, lab: Lab): Step {
  const settle = { timeoutMs: 120_000, hint: `look at: lab ssh ${slot.on} -- cman_tool nodes` };
  return awaited({ ...slot, title: 'Wait for all nodes to be members' }, settle, async ({ host }) => {
    const seen = await cmanView(host);
    if (!seen) return 'cman does not run';
    const absent = lab.guests.filter(({ name }) => !seen.online.includes(name)).map(({ name }) => name);
    if (absent.length > 0) return `not members: ${absent.join(', ')}`;
    return seen.quorate ? undefined : 'no quorum: activity blocked';
  });
}
