import type { TestData } from '../../data.ts';
import { palette } from '../colours.ts';
import { svgElement, svgText } from '../elements.ts';
import { type ChartPart, partHeading } from './part.ts';
import { textRows } from './text-rows.ts';

const rowHeight = 13;
const longestText = 60;
const mostActions = 200;

/** What the test did: a text and a dashed line for each action that finds room. */
export const drawActions: ChartPart = ({ did }, scale, top) => {
  const actions = did
    .filter(({ at, text }) => scale.shows({ from: at, to: at }) && !text.startsWith('lab: reading'))
    .sort((a, b) => rankOf(a) - rankOf(b))
    .slice(0, mostActions);
  const takeRow = textRows(scale, 4);
  const shapes = [partHeading('what the test did', top)];
  let rowsUsed = 1;
  for (const { at, from, text } of actions) {
    const short = text.length > longestText ? `${text.slice(0, longestText - 1)}…` : text;
    const x = scale.x(at);
    const row = takeRow(x, short);
    if (row === undefined) continue;
    rowsUsed = Math.max(rowsUsed, row + 1);
    const stroke = from === 'lab' ? palette.bad : '#9aa3ad';
    shapes.push(
      svgElement('line', { x1: x, x2: x, y1: top - 2, y2: '100%', stroke, 'stroke-dasharray': '3 3' }),
      svgText(x + 3, top + 10 + row * rowHeight, short),
    );
  }
  return { shapes, height: rowsUsed * rowHeight + 8 };
};

/** Actions with a lower rank get room first: faults, other commands of lab, the output of the test, the rest. */
function rankOf({ from, text }: TestData['did'][number]): number {
  if (/^lab fault (?!end)/.test(text)) return 0;
  if (from !== 'lab') return 2;
  return text.startsWith('lab') ? 1 : 3;
}
