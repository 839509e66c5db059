import { expect, test } from 'vitest';
import { compilePosixRegex } from '../../src/formats/posix-regex.ts';

test.each([
  ['^db[[:digit:]]+$', 'db12', 'dbx'],
  ['^[^[:alpha:]]', '1a', 'a1'],
  ['^db\\d$', 'dbd', 'db1'],
  ['^[\\d]$', '\\', '1'],
  ['^[]a]$', ']', 'b'],
  ['^a{,2}$', 'aa', 'aaa'],
  ['^ba+?$', 'b', 'c'],
  ['\\<db\\>', 'my-db-1', 'mydb'],
  ['^(a|b)\\1)$', 'aa)', 'ab)'],
])('%s matches %s but not %s', (pattern, matching, other) => {
  expect([matching, other].map((text) => compilePosixRegex(pattern).test(text))).toEqual([true, false]);
});

test.each(['*', '(?:a)', '(a', '[a', '[[:word:]]', '[z-a]', 'a{', 'a\\', '^*'])('%s is invalid', (pattern) => {
  expect(() => compilePosixRegex(pattern)).toThrow(SyntaxError);
});
