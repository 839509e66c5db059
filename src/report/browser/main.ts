/*
 * The program of report.html. It draws the data of a test as a chart above a log.
 * All texts may come from guests. So this folder makes elements one by one, and never lets the browser parse HTML.
 */
import type { TestData } from '../data.ts';
import { Chart } from './chart.ts';
import { hashOfRange, rangeInHash } from './location.ts';
import { LogView } from './log-view.ts';
import { followPointer } from './pointer.ts';
import { findElement } from './elements.ts';
import { sayRange, type TimeRange } from './time-scale.ts';

const reloadEveryMs = 2000;
/** If a live recording has not grown for this long, `lab watch` was killed. */
const abandonedAfterMs = 60_000;

const data = JSON.parse(findElement('#data', HTMLScriptElement).text) as TestData;
const wholeTest: TimeRange = { from: 0, to: Math.max(data.ms, 1) };
const chart = new Chart(data, wholeTest);
const log = new LogView(data, wholeTest);

function show(range: TimeRange): void {
  chart.show(range);
  log.show(range);
  findElement('#range', HTMLElement).textContent = sayRange(range);
}

/** Shows a time, and keeps it in the address, so that a link leads to the same view. */
function choose(range: TimeRange): void {
  history.replaceState(null, '', range === wholeTest ? ' ' : hashOfRange(range));
  show(range);
}

const chosen = rangeInHash(location.hash, wholeTest);
show(chosen ?? wholeTest);

const pointer = followPointer(chart, {
  pointsAt: (at) => log.pointAt(at),
  chooses: choose,
  choosesAll: () => choose(wholeTest),
});
addEventListener('resize', () => chart.show(chart.scale.range));

// `lab watch` writes this file again and again. The page stays as it is while somebody looks at a part of it.
if (data.isLive && Date.now() < Date.parse(data.began) + data.ms + abandonedAfterMs) {
  if (!chosen) log.scrollToEnd();
  setInterval(() => {
    const isInUse = location.hash !== '' || pointer.isDragging() || log.isInUse();
    if (!isInUse) location.reload();
  }, reloadEveryMs);
}
