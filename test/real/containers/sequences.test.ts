import { expect, test } from 'vitest';
import { containerPlatform } from '../../sequences/container-platform.ts';
import { pastFailures, toCommands } from '../../sequences/past-failures.ts';
import { listSeeds, runCommands, runSequence } from '../../sequences/run-sequence.ts';

const shrinkMs = Number(process.env.LAB_TEST_SHRINK_MS ?? 900_000);

test.concurrent.each(listSeeds(4))('sequence %i keeps every invariant', (seed) =>
  runSequence(containerPlatform, seed, shrinkMs),
);

test.concurrent.each(Object.entries(pastFailures.containers))('every invariant holds if %s', async (_, steps) => {
  expect(await runCommands(containerPlatform, toCommands(containerPlatform, steps))).toBe(steps.length);
});
