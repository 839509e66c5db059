import * as fc from 'fast-check';

const surrogates = { first: 0xd800, count: 0x800 };

/**
 * Any Unicode character, for the `unit` of `fc.string`. fast-check's `binary` unit generates the same characters,
 * but first spends over a second building a table of them.
 */
export const anyCharacter = fc
  .nat(0x10ffff - surrogates.count)
  .map((number) => String.fromCodePoint(number < surrogates.first ? number : number + surrogates.count));
