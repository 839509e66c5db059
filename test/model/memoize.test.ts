import { expect, test } from 'vitest';
import { memoize } from '../../src/util/memoize.ts';

test('computes a result again only once it has been dropped', () => {
  const computed: string[] = [];
  const measure = memoize((text) => computed.push(text) && text.length, 2);

  const lengths = ['a', 'bb', 'a', 'ccc', 'bb', 'a'].map((text) => measure(text));

  expect(lengths).toEqual([1, 2, 1, 3, 2, 1]);
  expect(computed).toEqual(['a', 'bb', 'ccc', 'a']);
});
