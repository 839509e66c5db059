import type { TimeScale } from '../time-scale.ts';

/** About how many pixels a text of the chart needs. */
export const widthOfText = (text: string) => text.length * 6;

/** The least space between two texts, in pixels. */
const gap = 10;

/**
 * Rows in which texts must not cover each other.
 * @returns a function that takes room for a text that begins at `x`, and returns its row. Undefined: there is no room
 */
export function textRows(scale: TimeScale, count: number): (x: number, text: string) => number | undefined {
  const rows = Array.from({ length: count }, (): { begin: number; end: number }[] => []);
  return (x, text) => {
    if (x < scale.left || x + widthOfText(text) > scale.width) return undefined;
    const wanted = { begin: x, end: x + widthOfText(text) + gap };
    const free = rows.find((row) => row.every(({ begin, end }) => end < wanted.begin || begin > wanted.end));
    free?.push(wanted);
    return free && rows.indexOf(free);
  };
}
