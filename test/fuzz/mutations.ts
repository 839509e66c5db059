import * as fc from 'fast-check';
import { anyCharacter } from './any-character.ts';

/** Strings that tend to break parsers, shells, terminals and number handling. */
export const hostileStrings: readonly string[] = [
  '0',
  '-1',
  '1e99',
  '-0',
  '10GG',
  '0x10',
  '99999999999999999999',
  '1.5',
  '٣',
  '$(reboot)',
  '`reboot`',
  '../../etc/passwd',
  '-rf',
  '; reboot',
  '| sh',
  '%s%n',
  '\\',
  "'",
  '"',
  '\0',
  '\n',
  '\r\n',
  '\r',
  '\t',
  '\u001b[31m',
  '\uFEFF',
  '\u202e',
  '\u2028',
  '\uD800',
  '💥',
  'é',
  '__proto__',
  'constructor',
  'toString',
  'hasOwnProperty',
  'null',
  'true',
  '~',
  '{',
  '}',
  '[',
  ']',
  '(',
  ')',
  '<',
  '>',
  '</',
  '/>',
  '<!--',
  ']]>',
  '&a ',
  '*a',
  '&amp;',
  '&x;',
  '<!DOCTYPE a>',
  '=',
  ':',
  ': ',
  ',',
  ';',
  '#',
  '!',
  '!!set ',
  '<<: ',
  '- ',
  '? ',
  '| ',
  '---\n',
  '"""',
  ' ',
  '',
  'a'.repeat(10_240),
  '('.repeat(5000),
  '['.repeat(5000),
  '{'.repeat(5000),
  ' '.repeat(5000),
  '\n'.repeat(5000),
  '<a>'.repeat(3000),
];

/** One edit: its relative position, how much to delete and what to insert. */
const edit = fc.record({
  position: fc.nat(9999),
  span: fc.oneof({ weight: 3, arbitrary: fc.nat(12) }, { weight: 1, arbitrary: fc.nat(400) }),
  replacement: fc.oneof(
    { weight: 4, arbitrary: fc.constantFrom(...hostileStrings) },
    { weight: 1, arbitrary: fc.string({ unit: anyCharacter, maxLength: 12 }) },
    { weight: 1, arbitrary: fc.constant('') },
  ),
  strategy: fc.constantFrom('splice', 'splice', 'splice', 'double', 'line', 'number', 'truncate', 'crlf', 'shuffle'),
});

type Edit = typeof edit extends fc.Arbitrary<infer T> ? T : never;

function applyEdit(text: string, { position, span, replacement, strategy }: Edit): string {
  const start = Math.floor((position / 10_000) * (text.length + 1));
  const lines = text.split('\n');
  const line = Math.floor((position / 10_000) * lines.length);
  if (strategy === 'double') return text.slice(0, start + span) + text.slice(start);
  if (strategy === 'truncate') return text.slice(0, start);
  if (strategy === 'crlf') return text.replaceAll('\n', '\r\n');
  if (strategy === 'line') return [...lines.slice(0, line), replacement, ...lines.slice(line + (span % 3))].join('\n');
  if (strategy === 'shuffle') return [...lines.slice(line), ...lines.slice(0, line)].join('\n');
  if (strategy === 'number') {
    const numbers = [...text.matchAll(/\d+/g)];
    const match = numbers[Math.floor((position / 10_000) * numbers.length)];
    if (match) return text.slice(0, match.index) + replacement + text.slice(match.index + match[0].length);
  }
  return text.slice(0, start) + replacement + text.slice(start + span);
}

/** Any text at all. */
const anyText = fc.oneof(
  fc.string({ unit: anyCharacter, maxLength: 200 }),
  fc.array(fc.constantFrom(...hostileStrings), { maxLength: 30 }).map((parts) => parts.join('')),
);

/** Generates text with parts deleted, duplicated, replaced or inserted, and occasionally unrelated text. */
export function mutatedText(...originals: readonly string[]): fc.Arbitrary<string> {
  const changed = fc
    .tuple(fc.constantFrom(...originals), fc.array(edit, { minLength: 1, maxLength: 4 }))
    .map(([text, edits]) => edits.reduce(applyEdit, text));
  return fc.oneof({ weight: 9, arbitrary: changed }, { weight: 1, arbitrary: anyText });
}

/** Like `mutatedText`, but generates bytes, including invalid UTF-8. */
export function mutatedBytes(...originals: readonly string[]): fc.Arbitrary<Uint8Array> {
  const withRandomBytes = fc
    .tuple(mutatedText(...originals), fc.nat(), fc.uint8Array({ minLength: 1, maxLength: 4 }))
    .map(([text, position, bytes]) => {
      const encoded = Buffer.from(text);
      const start = position % (encoded.length + 1);
      return Buffer.concat([encoded.subarray(0, start), bytes, encoded.subarray(start)]);
    });
  const text = mutatedText(...originals).map((mutated) => Buffer.from(mutated));
  return fc.oneof(text, withRandomBytes, fc.uint8Array({ maxLength: 300 }));
}
