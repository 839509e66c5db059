import * as fc from 'fast-check';
import { beforeEach, expect, test } from 'vitest';
import { checkHistory } from '../../../src/experiment/verdict/checkers/all.ts';
import { seed, showSeedOnFailure } from '../../seed.ts';
import { generateStore, recordGeneratedFailover } from './generated-clients.ts';

beforeEach(showSeedOnFailure);

test('huge numbers, chatty clients and slow reads neither hide a defect nor invent one', async () => {
  const property = fc.property(generateStore(), async (truth) => {
    const isVisible = truth.defect !== undefined && (truth.defect !== 'concurrent-writers' || truth.printsId);

    const history = await recordGeneratedFailover(truth);

    const { operations = [], earlierWrites = [] } = history.clients ?? {};
    const written = [...earlierWrites, ...operations.flatMap(({ f, numbers }) => (f === 'add' ? numbers : []))];
    expect(written.length).toBeGreaterThan(10);
    expect(new Set(written).size).toBe(written.length);
    expect(operations.filter(({ answered, error }) => !answered && error !== 'refused')).toEqual([]);
    expect(checkHistory(history).map(({ type }) => type)).toEqual(isVisible ? [truth.defect] : []);
  });
  await fc.assert(property, { seed, numRuns: 50 });
});
