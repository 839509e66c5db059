import { reportPalette } from '../colours.ts';
import { createSvgText } from '../elements.ts';
import { type ChartPartRenderer, drawPartHeading, drawTimeBar } from './part.ts';
import { truncateToPixelWidth } from './labels.ts';

const fills = { passed: '#cfe6d8', unknown: '#d9c6ee', warning: '#f5d98b', failed: reportPalette.bad };

/** Bars narrower than this many pixels have no label. */
const minLabelledWidth = 90;

/** Draws a band of scenario verdicts. `data-judged` holds each scenario's index. */
export const drawVerdicts: ChartPartRenderer = ({ judged }, scale, top) => {
  if (judged.length === 0) return { shapes: [], height: 0 };
  const bars = [];
  const labels = [];
  // Verdicts can overlap in time. The worst is drawn on top and labelled.
  const taken: { begin: number; end: number }[] = [];
  for (const verdict of ['failed', 'unknown', 'warning', 'passed'] as const) {
    for (const [index, scenario] of judged.entries()) {
      if (scenario.verdict !== verdict || !scale.isVisible(scenario)) continue;
      const [summary = ''] = scenario.message.split('\n');
      const begin = scale.x(scenario.from);
      const end = scale.x(scenario.to);
      // A white border separates adjacent bars, but would hide a short failure.
      const stroke = verdict === 'passed' ? '#fff' : fills[verdict];
      const attributes = { y: top, height: 15, fill: fills[verdict], stroke, 'data-judged': index };
      bars.unshift(...drawTimeBar(scale, scenario, `${verdict}: ${summary}`, attributes));
      const isFree = taken.every((other) => other.end <= begin + 2 || other.begin >= end - 2);
      taken.push({ begin, end });
      if (!isFree || end - begin < minLabelledWidth) continue;
      const fill = verdict === 'failed' ? '#fff' : reportPalette.text;
      labels.push(createSvgText(begin + 4, top + 11, truncateToPixelWidth(summary, end - begin - 8), { fill }));
    }
  }
  return { shapes: [drawPartHeading('scenarios', top + 1), ...bars, ...labels], height: 22 };
};
