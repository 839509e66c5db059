import { driversFor } from '../../src/drivers/index.ts';
import type { Lab } from '../../src/config/lab.ts';
import type { Chapter, Node } from '../../src/model/step.ts';
import { Recipe } from '../../src/steps/recipe.ts';

/**
 * Makes a cluster of the hosts, which runs the guests.
 * "If you wish to migrate a clustered domU between physical hosts, those physical hosts must be clustered together."
 * @param after the steps that prepare the disks, because this cluster may start the guests at once
 */
export function theHostCluster(lab: Lab, after: readonly Node[]): Chapter {
  const recipe = new Recipe('hosts', 'The cluster of the hosts');
  const how = driversFor(lab).hypervisor.hostCluster?.steps(lab);
  if (!how) return recipe.chapter;
  const { membership, manager } = how;
  const first = lab.firstHost.name;

  const key = recipe.add(how.key({ id: 'hosts.key', on: first, after }));

  const onHosts = lab.hosts.flatMap(({ name: on }) => {
    const copied = on === first ? [] : recipe.addOn(on, `hosts.key-${on}`, [key], how.copiedKey(key));
    const configured = recipe.addOn(on, `hosts.conf-${on}`, after, how.configuration);
    const fenceAgents = recipe.addOn(on, `hosts.fence-${on}`, after, how.fenceAgents);
    const guestAgent = recipe.addOn(on, `hosts.agent-${on}`, after, how.guestAgent);

    // Start corosync, and then Pacemaker.
    const joined = recipe.addOn(on, `hosts.${membership.name}-${on}`, [key, ...copied, ...configured], membership.how);
    const ready = [...joined, ...guestAgent, ...fenceAgents];
    const started = recipe.addOn(on, `hosts.${manager.name}-${on}`, ready, manager.how);
    return [...copied, ...configured, ...ready, ...started];
  });

  const online = recipe.addOn(first, 'hosts.online', onHosts, how.online);

  // Let the hosts fence each other.
  recipe.addOn(first, 'hosts.fencing', online, how.fencing);

  return recipe.chapter;
}
