import { test } from 'vitest';
import { containerPlatform } from '../../sequences/container-platform.ts';
import { listSeeds, runSequence } from '../../sequences/run-sequence.ts';

const shrinkMs = Number(process.env.LAB_TEST_SHRINK_MS ?? 900_000);

test.concurrent.each(listSeeds(4))('sequence %i keeps every invariant', (seed) =>
  runSequence(containerPlatform, seed, shrinkMs),
);
