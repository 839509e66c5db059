import type { ReportData } from '../../data.ts';
import { type SvgAttributes, createSvgElement, createSvgText } from '../elements.ts';
import { formatTimeRange, type TimeRange, type TimeScale } from '../time-scale.ts';
import { truncateToPixelWidth } from './labels.ts';

/** Draws one full-width part of the chart. `top` and `height` are in pixels. */
export type ChartPartRenderer = (
  data: ReportData,
  scale: TimeScale,
  top: number,
) => { readonly shapes: readonly SVGElement[]; readonly height: number };

/** Draws a part's heading in its top left corner. */
export const drawPartHeading = (text: string, top: number) => createSvgText(0, top + 10, text, { class: 'head' });

/** Draws a row's label to the left of the axis, with its baseline at `y`. */
export const drawRowLabel = (scale: TimeScale, y: number, name: string) =>
  createSvgText(8, y, truncateToPixelWidth(name, scale.left - 14));

/**
 * Draws a bar for a time range. Returns no elements if the range is out of view.
 * @param title - the tooltip
 * @param attributes - the rectangle's attributes, including at least `y` and `height`
 */
export function drawTimeBar(
  scale: TimeScale,
  range: TimeRange,
  title: string,
  attributes: SvgAttributes,
): SVGElement[] {
  if (!scale.isVisible(range)) return [];
  const x = scale.x(range.from);
  // Keep very short ranges visible.
  const width = Math.max(scale.x(range.to) - x, 1.5);
  return [
    createSvgElement(
      'rect',
      { x, width, rx: 1.5, ...attributes },
      createSvgElement('title', {}, `${title}, ${formatTimeRange(range, scale.origin)}`),
    ),
  ];
}
