import type { ReportData } from '../data.ts';
import { reportPalette } from './colours.ts';
import { getPageElement, createSvgElement } from './elements.ts';
import { drawActions } from './parts/actions.ts';
import { drawAvailability } from './parts/availability.ts';
import { drawAxis } from './parts/axis.ts';
import { drawClientRequests } from './parts/clients.ts';
import { drawTestActivity } from './parts/test-activity.ts';
import { drawGuestLanes } from './parts/guests.ts';
import { drawVerdicts } from './parts/verdicts.ts';
import type { ChartPartRenderer } from './parts/part.ts';
import { drawResourceLanes } from './parts/resources.ts';
import { type TimeRange, TimeScale } from './time-scale.ts';

/** The parts of the chart, from top to bottom. */
const parts: readonly ChartPartRenderer[] = [
  drawAxis,
  drawVerdicts,
  drawAvailability,
  drawTestActivity,
  drawGuestLanes,
  drawResourceLanes,
  drawActions,
  drawClientRequests,
];

/** The top edge of the cursor and the selection, just below the axis labels. */
const cursorTop = 14;

/** The SVG timeline of a test. */
export class TimelineChart {
  readonly element = getPageElement('#chart', SVGSVGElement);
  scale: TimeScale;
  /** The time of the highlighted failure. */
  causeAt: number | undefined;
  readonly #data: ReportData;
  readonly #drawing = getPageElement('#drawing', SVGGElement);
  readonly #marks = getPageElement('#marks', SVGGElement);

  constructor(data: ReportData, range: TimeRange) {
    this.#data = data;
    this.scale = new TimeScale(range, this.element.clientWidth);
  }

  /**
   * Draws a time range at the current window width.
   * @param origin - the time that the axis labels as 0
   */
  show(range: TimeRange, origin = this.scale.origin): void {
    this.scale = new TimeScale(range, this.element.clientWidth, origin);
    this.#drawing.replaceChildren();
    this.#marks.replaceChildren();
    let top = 0;
    for (const part of parts) {
      const { shapes, height } = part(this.#data, this.scale, top);
      for (const shape of shapes) this.#drawing.append(shape);
      top += height;
    }
    if (this.causeAt !== undefined) {
      const bounds = { x: this.scale.x(this.causeAt) - 5, y: cursorTop, width: 10, height: '100%' };
      this.#drawing.prepend(createSvgElement('rect', { ...bounds, id: 'cause', fill: reportPalette.cause }));
    }
    this.element.setAttribute('height', String(top + 4));
    // Printing changes the width without a resize event, so let the browser scale the drawing.
    this.element.setAttribute('viewBox', `0 0 ${this.scale.width} ${top + 4}`);
  }

  /**
   * Draws the cursor at the given time. During a drag, also shades the range between `dragStart` and the cursor.
   */
  drawCursor(at: number, dragStart = at): void {
    const x = this.scale.x(at);
    const startX = this.scale.x(dragStart);
    const selection = { x: Math.min(x, startX), y: cursorTop, width: Math.abs(x - startX), height: '100%' };
    this.#marks.replaceChildren(
      createSvgElement('rect', { ...selection, fill: reportPalette.chosen, opacity: 0.15 }),
      createSvgElement('line', { x1: x, x2: x, y1: cursorTop, y2: '100%', stroke: reportPalette.text }),
    );
  }
}
