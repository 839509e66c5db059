import type { ResourceSteps, StartSteps } from '../src/drivers/clusters/cluster-steps.ts';
import { driversFor } from '../src/drivers/index.ts';
import { firstGuest } from '../src/config/lab.ts';
import type { LabOfNodes } from '../src/config/nodes.ts';
import type { Chapter, Node } from '../src/model/step.ts';
import { lastOf, Recipe } from '../src/steps/recipe.ts';
import { step } from '../src/steps/step.ts';
import { chapterIds } from './ids.ts';
import { addFencing } from './cluster/fencing.ts';
import { addInGroups } from './cluster/large-cluster.ts';

/**
 * Configures and starts the cluster. The cookbook's stack is cman with rgmanager, and today's is corosync with
 * Pacemaker. Each stack has only the steps that it needs.
 * @param resources the steps for `cluster.resources`, if lab.yaml has it
 */
export function theCluster(lab: LabOfNodes, after: readonly Node[], resources?: ResourceSteps): Chapter {
  const { cluster, fencing } = driversFor(lab);
  const how = cluster.start?.(lab, fencing.agents(lab));
  const recipe = new Recipe(chapterIds.cluster, 'The cluster');

  if (!how) {
    const title = 'Install no cluster software, because stack is none';
    recipe.add(step({ id: '9.none', title, on: lab.firstHost.name, after }, () => Promise.resolve([])));
    // People may have made a cluster by hand, which has fenced a guest.
    // Or lab.yaml names a service without Pacemaker. lab starts its units, and waits for its leader.
    const { rejoin, healthy } = cluster;
    const started = recipe.addOn(lab.firstHost.name, '9.rejoin', after, rejoin && ((slot) => rejoin(slot, lab)));
    recipe.addOn(lab.firstHost.name, '9.healthy', started, healthy && ((slot) => healthy(slot, lab)));
    return recipe.chapter;
  }

  const configured = addConfiguration(recipe, lab, how, after);
  const first = firstGuest(lab).name;

  // Correct the user's resources first, because the cluster may never become whole with the old ones.
  const corrected = recipe.addOn(first, '9.resources-corrected', [...after, ...configured], resources?.corrected);
  const started = addStart(recipe, lab, how, [...after, ...configured, ...corrected]);
  const joined = recipe.addOn(first, '9.resources-joined', started, resources?.joined);
  addFencing(recipe, lab, how, [...started, ...joined]);
  return recipe.chapter;
}

/** @returns the steps that must end before a node joins */
function addConfiguration(recipe: Recipe, lab: LabOfNodes, how: StartSteps, after: readonly Node[]): readonly Node[] {
  const first = firstGuest(lab).name;

  // "Install the cluster packages on the Xen domains if this has not already been done"
  // On Red Hat 5, the installer did that, and lab only checks it. Today's packages are in the default image.
  const packages = recipe.addOnEach(lab.guests, '9.packages', after, how.packages);

  // "Configure the cluster. Be sure to use fence_xvm as the agent."
  // Write /etc/cluster/cluster.conf. corosync.conf is in the disk already.
  const configuration = recipe.addOnEach(lab.guests, '9.configuration', lastOf(after, packages), how.configuration);

  // Tell a running cluster about new nodes before they join, because it refuses a node with a newer configuration.
  const version = recipe.addOn(first, '9.version', lastOf(after, configuration), how.version);
  const told: Node[] = [];
  for (const { name } of lab.guests)
    told.push(...recipe.addOn(name, `9.nodes-${name}`, [...after, ...told.slice(-1)], how.nodeList));

  // Add the journals before a new node joins, because its mount would fail without a journal.
  const journals = recipe.addOn(first, '9.journals', lastOf(after, told), how.journals);

  // "If you want to play with a quorum disk, be sure to include that."
  const quorumDisk = recipe.addOn(first, '9.quorum-disk', lastOf(after, packages), how.quorumDisk);

  return [...version, ...told, ...journals, ...quorumDisk];
}

/** @returns the steps that start the resource manager */
function addStart(recipe: Recipe, lab: LabOfNodes, how: StartSteps, after: readonly Node[]): readonly Node[] {
  const { membership, quorum, watchdog, quorumDaemon, manager, inGroups } = how;
  const first = firstGuest(lab).name;

  // Give new nodes their first cluster properties.
  const prepared = recipe.addOnEach(lab.guests, '9.first-cib', after, how.firstConfiguration);

  // "Start the cluster software in the Xen guests."
  // All nodes start at the same time, because the cluster would fence a guest that joins late: 9.cman, 9.corosync.
  const joined = recipe.addOnEach(lab.guests, `9.${membership.name}`, [...after, ...prepared], membership.how);

  // Wait until all nodes are members, and have quorum: 9.members, 9.quorate.
  const quorate = recipe.addOn(first, `9.${quorum.name}`, joined, quorum.how);

  // With a quorum disk, wait for sbd (9.sbd-watches), or start qdiskd (9.qdiskd) and wait for its vote.
  const watched = watchdog ? recipe.addOnEach(lab.guests, `9.${watchdog.name}`, joined, watchdog.how) : [];
  const voting = quorumDaemon ? recipe.addOnEach(lab.guests, `9.${quorumDaemon.name}`, quorate, quorumDaemon.how) : [];
  const votes = recipe.addOn(first, '9.quorum-votes', voting, how.quorumVotes);

  // Start the resource manager: 9.rgmanager, 9.pacemaker. cman needs none if lab.yaml has no services.
  const ready = [...quorate, ...watched, ...votes];
  if (!manager) return ready;
  if (inGroups) return addInGroups(recipe, lab, manager, inGroups, ready);
  return recipe.addOnEach(lab.guests, `9.${manager.name}`, ready, manager.how);
}
