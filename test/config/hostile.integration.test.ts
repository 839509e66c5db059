import { describe, expect, it } from 'vitest';
import { isValidLab } from './is-valid-lab.ts';

describe('parseLab returns promptly', { timeout: 60_000 }, () => {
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
    ['keys in a flow mapping', `{${lines(3500, (n) => `k${n},`)}}`],
    ['guests', `guests:\n${lines(2800, (n) => `  g${n}: 1`)}`],
    ['disks', `guests: {a: }\ndisks:\n${lines(1600, (n) => `  d${n}: {x: 1}`)}`],
    ['aliases', `a: &x 1\nb: [${'*x,'.repeat(size / 3 - 10)}]`],
    ['a chain of aliases', lines(1200, (n) => (n === 0 ? 'a0: &a0 [x]' : `a${n}: &a${n} [*a${n - 1}]`))],
    ['indentation', lines(240, (n) => `${' '.repeat(n)}a:`)],
    ['a long name', `guests: {${'a'.repeat(size)}: }`],
    ['a long value', `guests: {a: {memory: ${'9'.repeat(size)}M}}`],
    ['a long path', `guests: {a: }\nimage: {path: "${'/a'.repeat(size / 2 - 20)}"}`],
  ])('for %j', (name, text) => {
    expect(text.length).toBeLessThanOrEqual(32_768);
    // These four are empty YAML documents, which describe the default lab.
    expect(isValidLab(text)).toBe(['&', '\n', '\t\n', '\r'].includes(name));
  });
});
