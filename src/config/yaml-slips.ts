import type { YAMLError } from 'yaml';

/* Common slips in hand-written YAML, which the parser and the schema would describe only by their symptoms. */

/** Characters that web pages and word processors put in place of the ASCII ones that YAML requires. */
const lookalikes = [
  { pattern: /[\u00A0\u2007\u202F]/, name: 'a no-break space', fix: 'replace it with an ordinary space' },
  { pattern: /[^\P{Zs} ]/u, name: 'a non-ASCII space', fix: 'replace it with an ordinary space' },
  { pattern: /\p{Cf}/u, name: 'an invisible character', fix: 'delete it' },
  { pattern: /[‘’“”„]/, name: 'a typographic quote', fix: 'replace it with a straight quote' },
];

/** Returns a hint that names a lookalike character in a line that has an error, unless it is in a comment. */
export function describeLookalike(line: string): string | undefined {
  const code = line.replace(/(^|[ \t])#.*/s, '');
  for (const { pattern, name, fix } of lookalikes) {
    const match = pattern.exec(code);
    const digits = match?.[0].codePointAt(0)?.toString(16).toUpperCase().padStart(4, '0');
    if (match) return `this line has ${name} (U+${digits ?? ''}) in column ${match.index + 1}; ${fix}`;
  }
  return undefined;
}

export const quoteValueHint = 'put the whole value in single quotes, or on its own lines after "|"';

/** Returns a hint for a key such as `memory:1G`, which YAML reads as one word. */
export const describeMissingSpace = (text: string): string | undefined =>
  /^[\s-]*\w[\w-]*:[^\s/]/.test(text) ? 'add a space after the colon' : undefined;

/** Suggests the usual cause of a syntax error in a line. */
export function suggestSyntaxFix(code: YAMLError['code'], line: string): string | undefined {
  if (line.startsWith('```')) return 'remove the Markdown code fence (```) around the YAML';
  if (code === 'BLOCK_AS_IMPLICIT_KEY' && /: .*: /.test(line)) return `if a value contains ": ", ${quoteValueHint}`;
  if (code === 'MULTILINE_IMPLICIT_KEY' || code === 'MISSING_CHAR') return describeMissingSpace(line);
  // For example, `- [ -d /srv ] || mkdir /srv`.
  const special = /(?:^ *-|:) +([[{"'!%@`])/.exec(line)?.[1];
  if (special === undefined || !['UNEXPECTED_TOKEN', 'BAD_SCALAR_START'].includes(code)) return;
  return `if the value is text that starts with ${special}, ${quoteValueHint}`;
}
