import { element } from '../formats/xml.ts';
import type { StepId } from '../model/step.ts';
import type { History } from './reporters/summary.ts';
import { elapsed } from '../model/text.ts';
import { titleAndHost } from './reporters/words.ts';

/** A step that ran. Times are in milliseconds since the run began. */
interface Bar {
  readonly title: string;
  readonly from: number;
  readonly to: number;
  /** Whether the step is on the critical path: the step that ended last, the step that it waited for, and so on. */
  readonly isCritical: boolean;
}

/** In milliseconds. Steps that took less time get no bar. */
const shortest = 20;

/** Makes a timeline of a run: first the plan, then the steps in the order in which they started. */
export function timelineOf({ outline, ended }: Pick<History, 'outline' | 'ended'>): readonly Bar[] {
  const nodes = outline?.chapters.flatMap((chapter) => chapter.nodes) ?? [];
  const after = new Map(nodes.map((node) => [node.id, node.after]));
  const steps = new Map(ended.flatMap((step) => (step.verdict === 'later' ? [] : [[step.id, step]])));
  const endOf = (id: StepId) => steps.get(id)?.at ?? 0;
  const lastOf = (ids: readonly StepId[]) =>
    ids.filter((id) => steps.has(id)).toSorted((a, b) => endOf(b) - endOf(a))[0];
  const critical = new Set<StepId>();
  for (let id = lastOf([...steps.keys()]); id !== undefined; id = lastOf(after.get(id) ?? [])) critical.add(id);
  const bars = [...steps.values()].map((step) => {
    return { title: titleAndHost(step), from: step.at - step.ms, to: step.at, isCritical: critical.has(step.id) };
  });
  const planned = Math.min(endOfRun(bars), ...bars.map(({ from }) => from));
  return [
    { title: 'read the hosts', from: 0, to: planned, isCritical: true },
    ...bars.filter(({ from, to }) => to - from >= shortest).toSorted((a, b) => a.from - b.from),
  ];
}

const endOfRun = (bars: readonly Bar[]) => Math.max(1, ...bars.map(({ to }) => to));

/** Draws a line for each step. `=` marks the critical path. */
export function timelineText(bars: readonly Bar[]): string {
  const [width, end] = [40, endOfRun(bars)];
  const column = (at: number) => Math.round((at / end) * width);
  const lines = bars.map(({ title, from, to, isCritical }) => {
    const left = Math.min(column(from), width - 1);
    const bar = ' '.repeat(left) + (isCritical ? '=' : '-').repeat(Math.max(1, column(to) - left));
    return `  ${elapsed(from).padStart(11)} |${bar.padEnd(width)}| ${elapsed(to - from).padStart(11)}  ${title}\n`;
  });
  return `time line: ${elapsed(end)}; = is the critical path\n${lines.join('')}`;
}

/** Draws a row for each step. The critical path is red. */
export function timelineSvg(bars: readonly Bar[]): string {
  const [width, row, end] = [900, 18, endOfRun(bars)];
  // 6.5 pixels are the average width of a letter, for the widest common sans-serif font.
  const left = Math.ceil(Math.max(...bars.map(({ title }) => title.length)) * 6.5) + 16;
  const x = (at: number) => Math.round(left + (at / end) * width);
  const rows = bars.flatMap(({ title, from, to, isCritical }, n) => {
    const [y, length] = [(n + 1) * row, Math.max(1, x(to) - x(from))];
    return [
      element('text', { x: left - 8, y: y + 10, 'text-anchor': 'end' }, title),
      element('rect', { x: x(from), y, width: length, height: 12, fill: isCritical ? '#c0392b' : '#7f8c8d' }),
      element('text', { x: x(to) + 4, y: y + 10 }, elapsed(to - from)),
    ];
  });
  const size = { width: left + width + 100, height: (bars.length + 2) * row };
  const font = { 'font-family': 'sans-serif', 'font-size': 11 };
  return `${element('svg', { xmlns: 'http://www.w3.org/2000/svg', ...size, ...font }, rows)}\n`;
}
