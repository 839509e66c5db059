import { describe, expect, test } from 'vitest';
import { pastFailures, toCommands } from './past-failures.ts';
import { listSeeds, runCommands, runSequence } from './run-sequence.ts';
import { createSimulatorPlatform } from './simulator-platform.ts';

const shrinkMs = Number(process.env.LAB_TEST_SHRINK_MS ?? 300_000);

describe.each(['xl', 'xm'] as const)('on a simulated dom0 with %s', (toolstack) => {
  test.each(listSeeds(4))('sequence %i keeps every invariant', { timeout: 3_600_000 }, (seed) =>
    runSequence(createSimulatorPlatform(toolstack), seed, shrinkMs),
  );
});

test.each(Object.entries(pastFailures.simulator))('every invariant holds if %s', async (_, steps) => {
  const platform = createSimulatorPlatform('xl');

  expect(await runCommands(platform, toCommands(platform, steps))).toBe(steps.length);
});
