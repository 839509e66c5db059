import fc from 'fast-check';

const surrogates = { first: 0xd800, count: 0x800 };

/**
 * Any character of Unicode, as the `unit` of `fc.string`. The unit `binary` of fast-check makes the same characters,
 * but first fills a table of all of them, which takes more than a second.
 */
export const anyCharacter = fc
  .nat(0x10ffff - surrogates.count)
  .map((number) => String.fromCodePoint(number < surrogates.first ? number : number + surrogates.count));
