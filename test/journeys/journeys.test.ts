import { resolve } from 'node:path';
import { afterAll, beforeAll, test } from 'vitest';
import { type Journey, journeys, readJourney } from './journey.ts';
import { bootAdasMachine, travel } from './traveller.ts';

/*
 * Follows the journeys in screens/, and compares the screens. The first hour comes first, because it installs lab.
 * JOURNEYS chooses the others: names with commas between them, or `long`.
 */

const firstHour = readJourney('test/journeys/screens/first-hour.txt');
const { JOURNEYS: chosen } = process.env;
const isChosen = ({ name, isLong }: Journey) =>
  chosen === undefined ? !isLong : chosen === 'long' ? isLong : chosen.split(',').includes(name);
const others = journeys()
  .filter((journey) => journey.name !== firstHour.name && isChosen(journey))
  // Machines take longest, so they start first.
  .toSorted((a, b) => Number(b.guests === 'machines') - Number(a.guests === 'machines'));

let machine: Awaited<ReturnType<typeof bootAdasMachine>>;
beforeAll(async () => {
  machine = await bootAdasMachine();
});
// eslint-disable-next-line @typescript-eslint/no-unnecessary-condition -- It is undefined if beforeAll failed.
afterAll(() => machine?.end());

test('the first hour shows what its file shows', async ({ expect }) => {
  await expect(await travel(machine, firstHour)).toMatchFileSnapshot(resolve(firstHour.path));
});

test.concurrent.for(others)('the journey $name shows what its file shows', async (journey, { expect }) => {
  await expect(await travel(machine, journey)).toMatchFileSnapshot(resolve(journey.path));
});
