/** Makes a text safe for Markdown, outside of its backticks. */
const escaped = (text: string) => text.replace(/`[^`]*`|[<*]/g, (found) => (found.length > 1 ? found : `\\${found}`));

const row = (cells: readonly string[]) =>
  `| ${cells.map((cell) => escaped(cell).replaceAll('|', '\\|')).join(' | ')} |`;

/** A table of Markdown. */
export const markdownTable = (head: readonly string[], rows: readonly (readonly string[])[]): string =>
  [head, head.map(() => '---'), ...rows].map(row).join('\n');

/** A text in backticks. */
export const code = (text: string): string => `\`${text}\``;
