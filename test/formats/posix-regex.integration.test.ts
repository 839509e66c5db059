import { execFileSync } from 'node:child_process';
import * as fc from 'fast-check';
import { beforeEach, expect, test } from 'vitest';
import { compilePosixRegex } from '../../src/formats/posix-regex.ts';
import { seed, showSeedOnFailure } from '../seed.ts';

beforeEach(showSeedOnFailure);

const names = ['db1', 'db12', 'DB1', 'dbd', 'db-1', 'db1.example', 'b', 'dd'];

const pieces = [
  ...['d', 'b', 'db', '1', '2', '-', '.', '^', '$', '|', '(', ')', '(d|b)', '*', '+', '?', '{', '}', '{2}', '{,1}'],
  ...['{1,}', '[', '[^', ']', '[0-9]', '[a-d]', '[:digit:]', '[[:digit:]]', '[^[:lower:]]', '[[:punct:]]', '[.-.]'],
  ...['\\d', '\\w', '\\.', '\\-', '\\<', '\\>', '\\b', '\\'],
];

/** Prints, for each pattern on stdin, one digit for each argument: 0 for a match, 1 for none, 2 for an error. */
const script = 'while IFS= read -r pattern; do for name; do [[ $name =~ $pattern ]]; printf $?; done; echo; done';

function matchNames(pattern: string): string {
  try {
    const regex = compilePosixRegex(pattern);
    return names.map((name) => (regex.test(name) ? '0' : '1')).join('');
  } catch (error) {
    if (error instanceof SyntaxError) return '2'.repeat(names.length);
    throw error;
  }
}

test('generated patterns match the same names as with regcomp(3), which bash and Pacemaker both call', async () => {
  const generator = fc.array(fc.constantFrom(...pieces), { minLength: 1, maxLength: 6 }).map((all) => all.join(''));
  const patterns = await fc.sample(generator, { seed, numRuns: 5000 });

  const expected = execFileSync('bash', ['-c', script, 'bash', ...names], {
    input: `${patterns.join('\n')}\n`,
    env: { PATH: process.env.PATH, LC_ALL: 'C' },
    encoding: 'utf8',
    stdio: ['pipe', 'pipe', 'ignore'],
  }).split('\n');

  expect(new Set(expected.join(''))).toEqual(new Set('012'));
  expect(patterns.filter((pattern, n) => matchNames(pattern) !== expected[n])).toEqual([]);
});
