import { expect } from 'vitest';
import { InvalidInputError } from '../../src/model/errors.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';

/** CPU time, because other tests may delay this one. The slowest input within the limits takes less. */
const LIMIT_MS = 8000;

/**
 * Returns whether `text` is a valid lab. Fails the test on any error other than an InvalidInputError with printable
 * lines and source positions.
 */
export function isValidLab(text: string): boolean {
  const started = process.cpuUsage();
  try {
    return parseLab(text, 'lab.yaml').guests.length > 0;
  } catch (error) {
    if (!(error instanceof InvalidInputError)) throw error;
    expect(error.diagnostics.length).toBeGreaterThan(0);
    for (const line of error.message.split('\n')) expect(line).toMatch(/^(?:lab\.yaml(?::\d+:\d+)?: | {2})[^\p{C}]+$/u);
    return false;
  } finally {
    expect(process.cpuUsage(started).user / 1000).toBeLessThan(LIMIT_MS);
  }
}
