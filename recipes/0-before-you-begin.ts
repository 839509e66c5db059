import { driversFor } from '../src/drivers/index.ts';
import { endFaults } from '../src/faults/begun.ts';
import type { Chapter, Readers, Node, Step } from '../src/model/step.ts';
import { hasNewGuests, type Lab, type LabOnHost } from '../src/config/lab.ts';
import { nodesOnly } from '../src/config/nodes.ts';
import type { Package } from '../src/steps/package-names.ts';
import { requirement } from '../src/steps/step.ts';
import { Recipe } from '../src/steps/recipe.ts';
import { chapterIds, endOfFaults } from './ids.ts';
import { clusterAtRest } from './cluster/cluster-at-rest.ts';
import { addLabDirectory } from './hosts/lab-directory.ts';
import { addNetworks } from './hosts/networks.ts';
import { devicesThere, withinBudget } from './hosts/room.ts';

/** The packages that each host needs for this lab. */
export function hostTools(lab: Lab): readonly Package[] {
  return [...driversFor(lab).hypervisor.packages(lab), ...driversFor(lab).fencing.packages];
}

/** Checks that the host can run this lab. The checks come from the warnings in the cookbook. */
export function beforeYouBegin(lab: LabOnHost, sandbox: readonly Node[]): Chapter {
  const { hypervisor } = driversFor(lab);
  const on = lab.host.name;
  const recipe = new Recipe(chapterIds.beforeYouBegin, 'Before you begin');

  // End the faults of `lab fault` first, because they would falsify the checks.
  const faults = recipe.add(endFaults({ id: endOfFaults, on, after: sandbox }, lab));
  const fenced = recipe.addOn(on, '0.fenced', [faults], clusterAtRest(lab));

  // Check that the host can run guests with this hypervisor: 0.dom0 for Xen, 0.host for KVM.
  const ready = recipe.add(hypervisor.ready.how({ id: `0.${hypervisor.ready.name}`, on, after: [faults, ...fenced] }));

  recipe.addOn(on, '0.devices', [ready], devicesThere(lab));

  const claims = addLabDirectory(recipe, lab, ready);
  addMembersCheck(recipe, lab, ready);

  // On hosts that lab made, install libvirt and the fencing daemon. On other hosts, name what is missing.
  const packages = { id: '0.packages', title: `Install the tools of ${on}`, on, after: [ready] };
  const tools = recipe.add(hypervisor.tools(packages, hostTools(lab), lab));

  // "fence_xvmd was designed with Xen Bridged networking in mind."
  addNetworks(recipe, lab, { faults, ready, claims, tools });

  // "Never mix domU and dom0 nodes in the same cluster."
  const separate = { id: '0.separate', title: `Check that ${on} is not in the guests’ cluster`, on, after: [ready] };
  recipe.add(requirement(separate, (readers) => mixedCluster(readers, lab)));

  recipe.add(withinBudget({ id: '0.budget', title: 'Check memory and disk space', on, after: [ready, tools] }, lab));

  return recipe.chapter;
}

/** Adds the check that an existing cluster can take in new guests, or let guests go. */
function addMembersCheck(recipe: Recipe, lab: LabOnHost, ready: Step): void {
  const { hypervisor, cluster } = driversFor(lab);
  const { leaving, host } = lab;
  if (leaving.length === 0 && !hasNewGuests(lab)) return;
  const placed = { id: '0.members', title: 'Check that guests can join and leave', on: host.name, after: [ready] };
  recipe.add(requirement(placed, async (readers) => cluster.changeable?.(readers, nodesOnly(lab), hypervisor)));
}

async function mixedCluster({ host }: Readers, lab: Lab) {
  if ((await driversFor(lab).cluster.clusterOf?.(host)) !== lab.name) return undefined;
  return {
    says:
      `${host.name} is a node of a cluster ${lab.name} itself. ` +
      '"Never mix domU and dom0 nodes in the same cluster. Doing so leads to ugly quorum problems."',
    hint: 'give the lab another name in lab.yaml, or take the host out of that cluster',
  };
}
