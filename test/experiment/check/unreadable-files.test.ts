import { expect, test } from 'vitest';
import { findNewFileError } from '../../../src/experiment/check/unreadable-files.ts';

const denied = 'zone shop.test/IN: loading from master file /etc/bind/db.shop failed: permission denied';
const missingKeys = (pid: number) => `named[${pid}]: unable to open /etc/bind/bind.keys: file not found`;

test.for<[string, string[], string | undefined]>([
  ['a file that only the new node cannot read', [missingKeys(7), denied], denied],
  ['a file that the original node lacks too', [missingKeys(7)], undefined],
  ['an error that is not about a file', ['network unreachable resolving ./NS/IN'], undefined],
])('the log of a node that took over shows %s', ([, lines, expected]) => {
  expect(findNewFileError([{ lines }], [{ lines: [missingKeys(42)] }])).toBe(expected);
});
