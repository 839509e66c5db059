import type { ReportLogEntry } from '../../../history/log-entry.ts';
import { reportPalette } from '../colours.ts';
import { createSvgElement, createSvgText } from '../elements.ts';
import { type ChartPartRenderer, drawPartHeading } from './part.ts';
import { truncateToPixelWidth, createLabelPlacer, measureTextWidth } from './labels.ts';

const rowHeight = 14;
/** In pixels. */
const maxLabelWidth = 360;
const maxEntries = 200;

/** Draws a label and a dashed line for each test activity entry that fits. Faults always get a line. */
export const drawTestActivity: ChartPartRenderer = ({ did }, scale, top) => {
  const entries = did
    .filter((entry) => scale.isVisible({ from: entry.at, to: entry.at }) && !isProgress(entry))
    .sort((a, b) => getRank(a) - getRank(b))
    .slice(0, maxEntries);
  const placeLabel = createLabelPlacer(scale, 4);
  const lines = [];
  const labels = [];
  let rowsUsed = 1;
  const unplaced: ReportLogEntry[] = [];
  for (const entry of entries) {
    // If any of the test's own entries did not fit, do not fill the remaining gaps with repairs.
    if (entry.isAside && unplaced.some(({ isAside }) => !isAside)) break;
    const label = truncateToPixelWidth(entry.text, maxLabelWidth);
    const x = scale.x(entry.at);
    const slot = placeLabel(x + 3, label);
    if (!slot) {
      unplaced.push(entry);
      continue;
    }
    rowsUsed = Math.max(rowsUsed, slot.row + 1);
    const y = top + slot.row * rowHeight;
    lines.push(createDashedLine(entry, x, y));
    // The white background hides other entries' lines.
    labels.push(
      createSvgElement('rect', {
        x: slot.x - 1,
        y,
        width: measureTextWidth(label) + 2,
        height: rowHeight - 1,
        fill: '#fff',
      }),
      createSvgText(slot.x, y + 10, label, entry.isAside ? { class: 'aside' } : {}),
    );
  }
  for (const fault of unplaced.filter(isFault)) lines.push(createDashedLine(fault, scale.x(fault.at), top));
  return { shapes: [drawPartHeading('test activity', top), ...lines, ...labels], height: rowsUsed * rowHeight + 8 };
};

/** Creates an entry's vertical line. For a repair, the line is only as tall as the label. */
function createDashedLine(entry: ReportLogEntry, x: number, top: number): SVGElement {
  const stroke = isFault(entry) ? reportPalette.bad : '#9aa3ad';
  const y2 = entry.isAside ? top + rowHeight - 2 : '100%';
  return createSvgElement('line', { x1: x, x2: x, y1: top, y2, stroke, 'stroke-dasharray': '3 3' });
}

const isFault = ({ text, isAside }: ReportLogEntry) => !isAside && text.startsWith('lab fault ');

/** The chart shows only the commands of lab's repairs. Their output appears in the log. */
const isProgress = ({ text, isAside }: ReportLogEntry) => isAside && !text.startsWith('lab ');

/** Returns the placement order, lowest first: faults, other lab commands, test output, other calls, repairs. */
function getRank(entry: ReportLogEntry): number {
  if (entry.isAside) return 4;
  if (isFault(entry)) return 0;
  if (entry.from !== 'lab') return 2;
  return entry.text.startsWith('lab') ? 1 : 3;
}
