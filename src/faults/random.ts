import { createHash } from 'node:crypto';
import type { ClusterView } from '../drivers/clusters/cluster-driver.ts';
import { activeInstances } from '../drivers/clusters/places.ts';
import { driversFor, hasContainers } from '../drivers/index.ts';
import type { Lab } from '../lab/lab.ts';
import { nodesOnly } from '../lab/nodes.ts';
import { certain } from '../model/certain.ts';
import { faults } from './all.ts';
import { type Fault, takesResource } from './fault.ts';

export interface RandomFault {
  readonly fault: Fault;
  /** The words that follow `lab fault`. */
  readonly words: readonly string[];
}

/**
 * Chooses the N-th fault of a run, from 0 on. Of every three faults, the first two are gentle. Each kind comes once before any kind comes again, so that
 * a short run calls every action of an agent. The same seed gives the same faults, as long as the resources run on the same guests.
 * @param view the cluster now. Most faults hit a guest on which a resource of the user runs
 */
export function randomFault(lab: Lab, view: ClusterView, seed: number, n: number): RandomFault {
  const random = (what: string) => createHash('sha256').update(`${seed} ${what}`).digest().readUInt32BE();
  const pick = <T>(all: readonly T[], what: string) => all[random(`${n} ${what}`) % all.length];
  const { cluster } = driversFor(lab);
  const ofLab = [...(view.fenceDevices ?? []), ...(cluster.administration?.storage ?? [])];
  const resources = [...(view.runs?.keys() ?? [])].filter((id) => !ofLab.includes(id));
  const instances = resources.flatMap((id) => activeInstances(view, id));
  const instance = pick(instances, 'instance');

  const possible = Object.entries(faults).filter(
    ([, fault]) =>
      fault.atRandom &&
      !(fault.ofMachines && hasContainers(lab)) &&
      !(fault.isGentle && !cluster.administration) &&
      !(takesResource(fault) && !instance),
  );
  const isGentle = n % 3 < 2 && cluster.administration !== undefined;
  const kinds = possible.filter(([, fault]) => (fault.isGentle ?? false) === isGentle);
  const othersBefore = cluster.administration ? Math.floor(n / 3) : n;
  const before = isGentle ? n - othersBefore : othersBefore;
  const rank = (name: string) => random(`round ${Math.floor(before / kinds.length)} ${name}`);
  const round = kinds.toSorted(([a], [b]) => rank(a) - rank(b));
  const [name, fault] = certain(round[before % round.length], 'a possible fault');

  const isAimed = isGentle || random(`${n} aimed`) % 3 > 0;
  const guest = isAimed && instance ? instance.guest : certain(pick(nodesOnly(lab).guests, 'guest'), 'a node').name;
  const target = takesResource(fault) ? certain(instance, 'an instance').resource : guest;
  return { fault, words: [name, target, ...(fault.atRandom ?? [])] };
}
