import type { TimelineLane } from '../../lanes.ts';
import { getGuestColour } from '../colours.ts';
import { type SvgAttributes, createSvgText } from '../elements.ts';
import type { TimeScale } from '../time-scale.ts';
import { type ChartPartRenderer, drawPartHeading, drawRowLabel, drawTimeBar } from './part.ts';

const rowHeight = 16;

/** Any other state is drawn in the guest's colour. */
const stateStyles: Partial<Record<TimelineLane['spans'][number]['state'], SvgAttributes>> = {
  lost: { fill: '#e8a19d' },
  off: { fill: '#e3e6ea' },
  fenced: { fill: '#e3e6ea' },
  booting: { opacity: 0.35 },
};

/** Draws one row per guest, showing its state over time. */
export const drawGuestLanes: ChartPartRenderer = ({ lanes, guests }, scale, top) => {
  const rows = lanes
    .filter(({ resource }) => resource === undefined)
    .map((lane, n) => drawRow(lane, getGuestColour(lane.guest, guests), scale, top + 16 + n * rowHeight));
  return { shapes: [drawPartHeading('guests', top), ...rows.flat()], height: rows.length * rowHeight + 22 };
};

function drawRow({ guest, spans }: TimelineLane, fill: string, scale: TimeScale, y: number): SVGElement[] {
  const bars = spans.flatMap((span) =>
    drawTimeBar(scale, span, `${guest}: ${span.state}`, { y, height: 12, fill, ...stateStyles[span.state] }),
  );
  const labels = spans
    .filter(({ state, from, to }) => ['off', 'fenced'].includes(state) && scale.x(to) - scale.x(from) > 50)
    .map(({ from, state }) => createSvgText(scale.x(from) + 3, y + 10, state, { class: 'bad' }));
  return [drawRowLabel(scale, y + 10, guest), ...bars, ...labels];
}
