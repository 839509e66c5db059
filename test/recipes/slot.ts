import type { Slot } from '../../src/steps/step.ts';

/** A slot for a test that calls a step of a driver without its recipe. */
export const slotOn = (on: string): Slot => ({ id: 'test', on, after: [] });
