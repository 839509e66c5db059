import { driversFor } from '../../src/drivers/index.ts';
import { badInput } from '../../src/model/errors.ts';
import { command } from '../../src/model/change.ts';
import type { Chapter, Node, Step } from '../../src/model/step.ts';
import { firstGuest, type Guest, type Lab } from '../../src/config/lab.ts';
import { nodesOnly } from '../../src/config/nodes.ts';
import { placesOn, step } from '../../src/steps/step.ts';
import { lastOf, Recipe } from '../../src/steps/recipe.ts';

/**
 * Starts the cluster of an existing lab without some guests, for example because one does not boot. First cuts the
 * power of these guests, so that they cannot write to the shared disk. The next `lab up` adds them again.
 * @throws BadInput
 */
export function withoutGuests(lab: Lab, names: readonly string[], after: readonly Node[]): Chapter {
  const { cluster } = driversFor(lab);
  const absent = lab.guests.filter(({ name }) => names.includes(name));
  const present = lab.guests.filter(({ name }) => !names.includes(name));
  const nodes = present.filter((guest) => guest.cluster);
  const unknown = names.find((name) => !lab.guests.some((guest) => guest.name === name));
  const bad = (message: string) => badInput('--without', message);
  if (unknown !== undefined)
    throw bad(`found "${unknown}", expected a guest: ${lab.guests.map(({ name }) => name).join(', ')}`);
  const [anyNode] = nodes;
  if (!anyNode) throw bad('found all nodes of the cluster, expected that one is left');
  if (!cluster.startWithout) throw bad(`found stack ${lab.cluster.stack}, which lab can only start on all guests`);
  const recipe = new Recipe('without', `The cluster without ${names.join(', ')}`);
  const off = absent.map((guest) => recipe.add(poweredOff(lab, guest, after)));
  const booted = present.flatMap((guest) => addBoot(recipe, lab, guest, off));

  const how = cluster.startWithout(nodesOnly(lab), nodes);
  const { name: on } = nodes.find(({ name }) => name === firstGuest(nodesOnly(lab)).name) ?? anyNode;
  const joined = recipe.addOnEach(nodes, `9.${how.membership.name}`, booted, how.membership.how);

  // End the wait for the absent nodes.
  const quorate = recipe.addOn(on, 'without.quorum', joined, how.quorum);
  const started = recipe.addOnEach(nodes, `9.${how.manager.name}`, quorate, how.manager.how);
  const online = recipe.addOn(on, 'without.online', started, how.online);

  // A guest that `lab up` starts before this fencing would be fenced just after it has joined.
  const fenced = recipe.addOn(on, 'without.fenced', online, how.fenced);
  recipe.addOn(on, 'without.mounted', fenced, how.mounted);

  return recipe.chapter;
}

function addBoot(recipe: Recipe, lab: Lab, guest: Guest, after: readonly Node[]): readonly Node[] {
  const { hypervisor, system } = driversFor(lab);
  const { define } = hypervisor;
  const { name, host: on } = guest;
  const defined = recipe.addOn(on, `6.define-${name}`, after, define && ((slot) => define(slot, lab, guest)));
  const slot = { id: `6.boot-${name}`, on, after: lastOf(after, defined) };
  return [...defined, recipe.add(hypervisor.boot(slot, lab, guest, system))];
}

function poweredOff(lab: Lab, guest: Guest, after: readonly Node[]): Step {
  const { hypervisor } = driversFor(lab);
  const placed = placesOn('without', guest.host)(`off-${guest.name}`, `Cut the power of ${guest.name}`, after);
  return step(placed, async (readers) => {
    if (!(await hypervisor.isRunning(readers, guest))) return [];
    return [command(hypervisor.argv('destroy', guest), { destroys: `what runs in ${guest.name}` })];
  });
}
