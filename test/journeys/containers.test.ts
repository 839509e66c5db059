import { afterAll, beforeAll, test } from 'vitest';
import { imagesOf } from '../real/images.ts';
import { chosenJourneys, expectScreens } from './chosen.ts';
import { bootAdasMachine, installLab } from './traveller.ts';

/* Follows the journeys with containers, and those without guests. Ada has lab and its images already. */

let machine: Awaited<ReturnType<typeof bootAdasMachine>>;
beforeAll(async () => {
  machine = await bootAdasMachine();
  await installLab(machine);
  for (const kind of ['containers', 'containersWithIpmi'] as const) await machine.giveImages(await imagesOf(kind));
});
// eslint-disable-next-line @typescript-eslint/no-unnecessary-condition -- It is undefined if beforeAll failed.
afterAll(() => machine?.end());

for (const journey of chosenJourneys('containers', 'none'))
  test.concurrent(
    `the journey '${journey.name}' shows what its file shows`,
    { tags: journey.isVariant ? ['variant'] : [] },
    ({ expect }) => expectScreens(machine, journey, expect),
  );
