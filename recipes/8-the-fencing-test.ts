import { asBroken } from '../src/doctor/checks/check.ts';
import { pairsOf } from '../src/drivers/fencing/null-test.ts';
import { definedTwice } from '../src/drivers/hypervisors/guests-run.ts';
import { driversFor, fenceDevicesOf } from '../src/drivers/index.ts';
import { onHost } from '../src/config/lab.ts';
import type { LabOfNodes } from '../src/config/nodes.ts';
import type { Chapter, Node } from '../src/model/step.ts';
import { Recipe } from '../src/steps/recipe.ts';
import { requirement } from '../src/steps/step.ts';
import { chapterIds } from './ids.ts';

/** Each node sends a fencing request for the next node, with an operation that does nothing. */
export function theFencingTest(lab: LabOfNodes, after: readonly Node[]): Chapter {
  const { hypervisor } = driversFor(lab);
  const recipe = new Recipe(chapterIds.fencingTest, 'The fencing test');
  const ready = [...after];

  // Not in the cookbook: if two hosts knew a guest, one of them could report it as fenced while it runs on the other.
  if (lab.hosts.length > 1) {
    const placed = { id: '8.once', title: 'Check that only one host knows each guest', on: lab.firstHost.name, after };
    const once = requirement(placed, async (readers) => asBroken(await definedTwice(readers, lab, hypervisor)));
    ready.push(recipe.add(once));
  }

  // The cookbook has one fence device, fence_xvm. lab.yaml may name several.
  for (const { trials: device } of fenceDevicesOf(lab)) {
    if (!device) continue;
    const prefix = device.name === undefined ? '' : `${device.name}-`;
    let previous: readonly Node[] = [];

    // "Test fence_xvm fencing."
    // "killall fence_xvmd"
    // "fence_xvmd -fdddd"
    // "Run a test to see if fence_xvmd gets the request and processes it from one of the domUs."
    // "fence_xvm -H frederick -ddd -o null"
    // lab runs the test from each guest: molly asks for frederick, and frederick for molly.
    // For that, fence_xvmd runs in the foreground, and afterwards in the background again.
    // Today's daemons keep running. They write a log, which lab reads.
    for (const { from, at } of pairsOf(lab)) {
      const slot = { id: `8.${prefix}${from.name}-at-${at.name}`, on: from.name, after: [...ready, ...previous] };
      const test = recipe.add(device.askWithoutFencing(slot, onHost(lab), { from, at }));
      if (device.oneAtATime) previous = [test];
    }
  }

  return recipe.chapter;
}
