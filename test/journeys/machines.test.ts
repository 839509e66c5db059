import { afterAll, beforeAll, test } from 'vitest';
import { journeys } from './journey.ts';
import { bootAdasMachine, expectScreens } from './traveller.ts';

/*
 * Follows the journeys with machines, on a Debian 13 that has nothing.
 * The first hour installs lab and makes a lab, and the journey `machines` goes on with that lab.
 */

let machine: Awaited<ReturnType<typeof bootAdasMachine>>;
beforeAll(async () => {
  machine = await bootAdasMachine('trixie');
});
// eslint-disable-next-line @typescript-eslint/no-unnecessary-condition -- It is undefined if beforeAll failed.
afterAll(() => machine?.end());

test.for(journeys().filter(({ guests }) => guests === 'machines'))(
  'the journey $name shows what its file shows',
  (journey, { expect }) => expectScreens(machine, journey, expect),
);
