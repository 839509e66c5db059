import { existsSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

const page = readFileSync('docs/reference/promises.md', 'utf8');
const rows = page
  .split('\n')
  .filter((line) => line.startsWith('| ') && !/^\| (promise|---)/.test(line))
  .map((line) =>
    line
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );

/** The exceptions that the page explains: `- **same code**: …`. */
const exceptions = page.match(/^- \*\*.*\*\*: /gm)?.flatMap((line) => line.match(/(?<=\*\*)\w[^*]*/g) ?? []) ?? [];

const testsIn = (cell: string) => cell.match(/[\w./-]+\.test\.ts/g) ?? [];

test.each(rows)('%s: docs/reference/promises.md names tests that exist', (...cells) => {
  expect(testsIn(cells.join(' ')).filter((path) => !existsSync(path))).toEqual([]);
});

test.each(rows)('%s: docs/reference/promises.md names machines and containers, or the exception', (...cells) => {
  const [, machines = '', containers = ''] = cells;
  const exceptionIn = (cell: string) => exceptions.find((exception) => cell.startsWith(exception));

  expect(cells).toHaveLength(4);
  for (const cell of [machines, containers]) expect(exceptionIn(cell) ?? testsIn(cell)[0], cell).toBeDefined();
  // At least one column tells how the promise was tried with real programs.
  expect([machines, containers].map(exceptionIn).some((found) => found === undefined || found === 'by hand')).toBe(
    true,
  );
});
