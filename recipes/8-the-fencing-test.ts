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

  // If two hosts knew a guest, one of them could report it as fenced while it runs on the other.
  if (lab.hosts.length > 1) {
    const placed = { id: '8.once', title: 'Check that only one host knows each guest', on: lab.firstHost.name, after };
    const once = requirement(placed, async (readers) => asBroken(await definedTwice(readers, lab, hypervisor)));
    ready.push(recipe.add(once));
  }

  for (const { trials } of fenceDevicesOf(lab)) {
    if (!trials) continue;
    const device = trials.device === undefined ? '' : `${trials.device}-`;
    let previous: readonly Node[] = [];

    // "Test fence_xvm fencing."
    // "killall fence_xvmd"
    // "fence_xvmd -fdddd"
    //   $ fence_xvmd -fdddd  src/drivers/fencing/fence-xvmd/process.ts
    // "Run a test to see if fence_xvmd gets the request and processes it from one of the domUs."
    // "fence_xvm -H frederick -ddd -o null"
    //   $ fence_xvm -H GUEST -ddd -o null  src/drivers/fencing/null-test.ts
    // Today, lab reads the log of fence_virtd instead of stopping it. The agents of other devices ask for the status.
    for (const pair of pairsOf(lab)) {
      const { from, at } = pair;
      const slot = { id: `8.${device}${from.name}-at-${at.name}`, on: from.name, after: [...ready, ...previous] };
      const trial = recipe.add(trials.trial(slot, onHost(lab), pair));
      if (trials.oneAtATime) previous = [trial];
    }
  }

  return recipe.chapter;
}
