import fc from 'fast-check';
import { beforeEach, describe, expect, it } from 'vitest';
import { BadInput } from '../../src/model/errors.ts';
import { readLab } from '../../src/drivers/read-lab.ts';
import { anyCharacter } from '../fuzz/any-character.ts';
import { seed, showSeedOnFailure } from '../seed.ts';

/** Processor time, because other tests may keep this one waiting. The slowest text within the limits needs less. */
const LIMIT_MS = 8000;

/** Whether `text` is a lab. Anything but a lab or a BadInput made of printable lines with a place fails. */
function isLab(text: string): boolean {
  const started = process.cpuUsage();
  try {
    return readLab(text, 'lab.yaml').guests.length > 0;
  } catch (error) {
    if (!(error instanceof BadInput)) throw error;
    expect(error.complaints.length).toBeGreaterThan(0);
    for (const line of error.message.split('\n')) expect(line).toMatch(/^(?:lab\.yaml(?::\d+:\d+)?: | {2})[^\p{C}]+$/u);
    return false;
  } finally {
    expect(process.cpuUsage(started).user / 1000).toBeLessThan(LIMIT_MS);
  }
}

const numRuns = 150;
const SPICES = [
  '{',
  '[',
  '}',
  ']',
  '*a',
  '&a ',
  '<<: ',
  '? ',
  '- ',
  ': ',
  '\n',
  '\t',
  '"',
  "'",
  '!!set ',
  '| ',
  '%',
  '---\n',
  '\0',
  '~',
  '0',
  'é',
  '\u{202e}',
];

describe('readLab throws nothing but BadInput', { timeout: 300_000 }, () => {
  beforeEach(showSeedOnFailure);
  it('for arbitrary text', () => {
    fc.assert(
      fc.property(fc.string({ unit: anyCharacter, maxLength: 200 }), (text) => void isLab(text)),
      { numRuns, seed },
    );
  });
  it('for what looks like YAML', () => {
    const words = fc.constantFrom(...SPICES, 'guests', 'name', 'image', 'molly', '10G', '  ', ' ');
    fc.assert(
      fc.property(fc.array(words, { maxLength: 60 }), (parts) => void isLab(parts.join(''))),
      { numRuns, seed },
    );
  });
});

describe('readLab comes back soon', { tags: 'slow', timeout: 60_000 }, () => {
  const size = 32_000;
  const lines = (count: number, line: (n: number) => string) =>
    Array.from({ length: count }, (_, n) => line(n)).join('\n');
  it.each<readonly [string, string]>([
    ...[
      '[',
      '{',
      '{a: ',
      '- ',
      '? ',
      ': ',
      '[}',
      '!',
      '*',
      '&',
      '%A\n',
      '---\n',
      'a: 1\n',
      '"\\x',
      '\n',
      '\t\n',
      '\r',
      ',',
      '|\n',
    ].map((text) => [text, text.repeat(size / text.length)] as const),
    ['keys', lines(3500, (n) => `k${n}: 1`)],
    ['a flow of keys', `{${lines(3500, (n) => `k${n},`)}}`],
    ['guests', `guests:\n${lines(2800, (n) => `  g${n}: 1`)}`],
    ['disks', `guests: {a: }\ndisks:\n${lines(1600, (n) => `  d${n}: {x: 1}`)}`],
    ['aliases', `a: &x 1\nb: [${'*x,'.repeat(size / 3 - 10)}]`],
    ['a chain of aliases', lines(1200, (n) => (n === 0 ? 'a0: &a0 [x]' : `a${n}: &a${n} [*a${n - 1}]`))],
    ['indentation', lines(240, (n) => `${' '.repeat(n)}a:`)],
    ['a long name', `guests: {${'a'.repeat(size)}: }`],
    ['a long value', `guests: {a: {memory: ${'9'.repeat(size)}M}}`],
    ['a long path', `guests: {a: }\nimage: {path: "${'/a'.repeat(size / 2 - 20)}"}`],
  ])('for %j', (_, text) => {
    expect(text.length).toBeLessThanOrEqual(32_768);
    expect(isLab(text)).toBe(false);
  });
});
