import { afterAll, beforeAll, test } from 'vitest';
import { chosenJourneys, expectScreens } from './chosen.ts';
import { bootAdasMachine } from './traveller.ts';

/*
 * Follows the journeys with machines, on a machine that has nothing.
 * The first hour installs lab and makes a lab, and the journey `machines` goes on with that lab.
 */

const order = ['first-hour', 'machines'];
const rank = (name: string) => (order.includes(name) ? order.indexOf(name) : order.length);
const chosen = chosenJourneys('machines').toSorted((a, b) => rank(a.name) - rank(b.name));

let machine: Awaited<ReturnType<typeof bootAdasMachine>>;
beforeAll(async () => {
  machine = await bootAdasMachine();
});
// eslint-disable-next-line @typescript-eslint/no-unnecessary-condition -- It is undefined if beforeAll failed.
afterAll(() => machine?.end());

test.for(chosen)('the journey $name shows what its file shows', (journey, { expect }) =>
  expectScreens(machine, journey, expect),
);
