import { resolve } from 'node:path';
import type { ExpectStatic } from 'vitest';
import { isFullSoak } from '../soak.ts';
import { type Journey, journeys } from './journey.ts';
import { type AdasMachine, travel } from './traveller.ts';

/** The journeys with these guests that this run follows. */
export const chosenJourneys = (...guests: readonly Journey['guests'][]): readonly Journey[] =>
  journeys().filter((journey) => guests.includes(journey.guests) && (isFullSoak || !journey.onlyInFullSoak));

/** Follows a journey, and compares the screens with its file. @param expect that of the test */
export async function expectScreens(machine: AdasMachine, journey: Journey, expect: ExpectStatic): Promise<void> {
  await expect(await travel(machine, journey)).toMatchFileSnapshot(resolve(journey.path));
}
