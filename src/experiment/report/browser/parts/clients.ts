import type { ClientActivity } from '../../data.ts';
import { getGuestColour, reportPalette } from '../colours.ts';
import { type SvgAttributes, createSvgElement, createSvgText } from '../elements.ts';
import type { TimeScale } from '../time-scale.ts';
import { type ChartPartRenderer, drawPartHeading, drawTimeBar } from './part.ts';
import { truncateToPixelWidth, createLabelPlacer } from './labels.ts';

type Requests = ClientActivity['requests'];

/** The height of the latency plot, in pixels. */
const plotHeight = 96;

/** The layout of the latency plot. */
interface Plot {
  readonly scale: TimeScale;
  readonly top: number;
  readonly guests: readonly string[];
}

/** Draws the latencies: a dot for each response, a ring for a late write and a cross for a lost or duplicate one. */
export const drawClientRequests: ChartPartRenderer = ({ clients, guests }, scale, partTop) => {
  if (!clients) return { shapes: [], height: 0 };
  const plot = { scale, top: partTop + 4, guests };
  const shown = clients.requests.filter((request) => scale.isVisible(request));
  const correct = shown.filter(({ answered, wrong }) => answered && !wrong);
  const late = shown.filter(({ answered, wrong }) => answered && wrong === 'late');
  const wrong = shown.filter(({ answered, wrong }) => answered && wrong && wrong !== 'late');
  const unanswered = shown.filter(({ answered }) => !answered);
  const shapes = [
    drawPartHeading('clients', plot.top),
    ...drawGrid(plot),
    ...drawResponses(plot, correct, dot, { class: 'answers', 'stroke-width': 4, 'stroke-linecap': 'round' }),
    ...drawUnanswered(plot, unanswered),
    ...drawIncidents(plot, clients.troubles),
    ...drawResponses(plot, late, ring, { class: 'late-writes', 'stroke-width': 1.5 }),
    ...drawResponses(plot, wrong, cross, { class: 'wrong-writes', 'stroke-width': 2 }),
  ];
  return { shapes, height: plotHeight + 26 };
};

const dot = (x: number, y: number) => `M${x},${y}h0`;
const ring = (x: number, y: number) => `M${x - 4},${y}a4,4 0 1 0 8,0a4,4 0 1 0 -8,0`;
const cross = (x: number, y: number) => `M${x - 4},${y - 4}l8,8m0,-8l-8,8`;

/** Maps a latency to a y coordinate on a logarithmic scale from 10 ms to 10 s. */
function latencyToY({ top }: Plot, ms: number): number {
  const decades = Math.log10(Math.min(10_000, Math.max(10, ms)) / 10);
  return top + plotHeight - (decades / 3) * (plotHeight - 6);
}

const createAxisLabel = ({ scale }: Plot, y: number, text: string) =>
  createSvgText(scale.left - 8, y + 4, text, { class: 'soft', 'text-anchor': 'end' });

/** Combines shapes into one deduplicated path. An hour-long run has 100,000 requests, many of which coincide. */
const createPath = (shapes: readonly string[], attributes: SvgAttributes) =>
  createSvgElement('path', { d: [...new Set(shapes)].join(''), fill: 'none', ...attributes });

function drawGrid(plot: Plot): SVGElement[] {
  return [10, 100, 1000, 10_000].flatMap((ms) => {
    const y = latencyToY(plot, ms);
    const line = createPath([`M${plot.scale.left},${y}H${plot.scale.right}`], { stroke: '#eceff2' });
    return [line, createAxisLabel(plot, y, ms < 1000 ? `${ms} ms` : `${ms / 1000} s`)];
  });
}

/** Draws each request in the colour of the guest that responded. */
function drawResponses(plot: Plot, requests: Requests, shape: typeof dot, attributes: SvgAttributes): SVGElement[] {
  const byColour = new Map<string, string[]>();
  for (const { from, to, by } of requests) {
    const [guest = ''] = by.split(':');
    const colour = getGuestColour(guest, plot.guests);
    const shapes = byColour.get(colour) ?? [];
    shapes.push(shape(Math.round(plot.scale.x(to)), Math.round(latencyToY(plot, to - from))));
    byColour.set(colour, shapes);
  }
  return [...byColour].map(([stroke, shapes]) => createPath(shapes, { stroke, ...attributes }));
}

function drawUnanswered(plot: Plot, requests: Requests): SVGElement[] {
  if (requests.length === 0) return [];
  const { scale, top } = plot;
  const y = top + plotHeight + 14;
  const lines = requests.map(({ from, to }) => `M${Math.round(scale.x(from))},${y}H${Math.round(scale.x(to))}`);
  return [
    createPath(lines, { stroke: reportPalette.bad, 'stroke-width': 4, opacity: 0.5 }),
    createAxisLabel(plot, y, 'no response'),
  ];
}

function drawIncidents({ scale, top }: Plot, incidents: ClientActivity['troubles']): SVGElement[] {
  const placeLabel = createLabelPlacer(scale, 3);
  // The most severe incidents come last, so reverse the list to place their labels first.
  const shown = incidents.filter((incident) => scale.isVisible(incident)).reverse();
  return shown.flatMap((incident) => {
    const { message, from } = incident;
    const area = drawTimeBar(scale, incident, message, {
      y: top,
      height: plotHeight,
      fill: reportPalette.bad,
      opacity: 0.1,
    });
    const label = truncateToPixelWidth(message, (scale.width - scale.left) / 2 - 10);
    const slot = placeLabel(scale.x(from) + 3, label);
    return slot ? [...area, createSvgText(slot.x, top + 11 + slot.row * 14, label, { class: 'bad' })] : area;
  });
}
