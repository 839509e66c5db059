import { isAlive } from '../../src/drivers/hypervisors/hypervisor-driver.ts';
import { driversFor } from '../../src/drivers/index.ts';
import type { Lab } from '../../src/config/lab.ts';
import type { Chapter, Node, Step } from '../../src/model/step.ts';
import { placesOn, step } from '../../src/steps/step.ts';

/** Moves guests back to their hosts. They left when a host failed, or when `lab down --host` stopped it. */
export function backHome(lab: Lab, after: readonly Node[]): Chapter {
  const { hostCluster, moves, stateOf } = driversFor(lab).hypervisor;
  const nodes: Step[] = [];
  const chapter = { id: 'home', title: 'Back to their hosts', nodes };
  if (!hostCluster || !moves) return chapter;
  for (const guest of lab.guests) {
    const title = `Check that ${guest.name} is on its host`;
    // One after the other, because each move takes the memory and the network of two hosts.
    const placed = placesOn('home', guest.host)(guest.name, title, [...after, ...nodes]);
    const back = step(placed, async ({ host }) => {
      const [homes, state] = await Promise.all([hostCluster.homes(host), stateOf(host, guest)]);
      // The host on which the cluster of the hosts should run the guest. `guest.host` is where the guest is now.
      const home = lab.hosts.find(({ name }) => name === homes.get(guest.name));
      if (!home || home.name === guest.host || !isAlive(state)) return [];
      // Without the accelerator, because Pacemaker moves the guest and does not need it.
      return [moves.running(lab, guest, home, undefined)];
    });
    nodes.push(back);
  }
  return chapter;
}
