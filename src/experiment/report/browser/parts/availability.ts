import { createSvgText } from '../elements.ts';
import { listOutageSegments, toOutageSegment } from '../outage-segments.ts';
import { measureTextWidth } from './labels.ts';
import { type ChartPartRenderer, drawPartHeading, drawTimeBar } from './part.ts';

const upColour = '#9fd3b4';
const partialOutage = { title: 'some requests fail', colour: '#f3b9b5', isDark: false };

/** Draws when the service was up and down, as the clients or the probe saw it. */
export const drawAvailability: ChartPartRenderer = ({ judged }, scale, top) => {
  if (!judged.some(({ availability }) => availability)) return { shapes: [], height: 0 };
  const bounds = { y: top, height: 15 };
  const shapes = judged.flatMap((scenario) => {
    const { measured = [], outages = [], partial = [] } = scenario.availability ?? {};
    const [longest = { from: 0, to: 0 }, ...others] = outages;
    // Another stream's outage usually coincides with the longest one, which is drawn over it.
    const lesser = others.map((outage) => toOutageSegment(outage));
    const main = [...listOutageSegments(scenario), ...partial.map((span) => ({ ...span, ...partialOutage }))];
    const segments = [...lesser, ...main];
    const labels = [...lesser.filter(({ from, to }) => to <= longest.from || from >= longest.to), ...main]
      .filter(({ from, to, title }) => scale.x(to) - scale.x(from) > measureTextWidth(title) + 14)
      .map(({ from, title, isDark }) =>
        createSvgText(scale.x(from) + 4, top + 11, title, isDark ? { fill: '#fff' } : {}),
      );
    return [
      ...measured.flatMap((span) => drawTimeBar(scale, span, 'service up', { ...bounds, fill: upColour })),
      ...segments.flatMap((segment) => drawTimeBar(scale, segment, segment.title, { ...bounds, fill: segment.colour })),
      ...labels,
    ];
  });
  return { shapes: [drawPartHeading('availability', top + 1), ...shapes], height: 22 };
};
