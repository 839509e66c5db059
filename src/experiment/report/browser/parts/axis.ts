import { createSvgText } from '../elements.ts';
import type { ChartPartRenderer } from './part.ts';

const stepsInSeconds = [0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 1200, 3600];
/** In pixels. */
const minTickSpacing = 70;

/** Draws the time axis above the chart. */
export const drawAxis: ChartPartRenderer = (_data, scale, top) => {
  const maxTicks = (scale.right - scale.left) / minTickSpacing;
  const stepMs = 1000 * (stepsInSeconds.find((seconds) => scale.ms / (1000 * seconds) < maxTicks) ?? 7200);
  const shapes = [];
  const { origin, range } = scale;
  for (let ms = Math.ceil((range.from - origin) / stepMs) * stepMs; origin + ms <= range.to; ms += stepMs) {
    const attributes = { class: 'soft', 'text-anchor': 'middle' };
    shapes.push(createSvgText(scale.x(origin + ms), top + 10, formatTick(ms, stepMs), attributes));
  }
  return { shapes, height: 18 };
};

function formatTick(at: number, stepMs: number): string {
  if (stepMs < 1000) return `${(at / 1000).toFixed(stepMs < 100 ? 2 : 1)} s`;
  return stepMs < 60_000 ? `${at / 1000} s` : `${at / 60_000} min`;
}
