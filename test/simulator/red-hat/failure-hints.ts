import { runTestChapters } from '../run-chapters.ts';
import { buildRecipeChapters } from '../../../recipes/index.ts';
import type { Lab } from '../../../src/config/lab.ts';
import type { TestWorld } from './world.ts';

/** Runs `lab up --yes`. @returns the hints of the steps that failed */
export async function collectFailureHints({ hosts }: TestWorld, lab: Lab, adopt: readonly string[] = []) {
  const { steps } = await runTestChapters(hosts, buildRecipeChapters({ ...lab, adopt }), {
    approveOverwrite: async () => true,
  });
  return steps.flatMap(({ failure }) => (failure ? [String(failure.hint ?? failure.message)] : []));
}
