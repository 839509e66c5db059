/*
 * The entry point of report.html's script, which renders a test as a chart, lists and a log.
 * Any text may come from an untrusted guest, so this folder builds DOM nodes directly and never parses HTML.
 */
import type { TimedVerdict, ReportData } from '../data.ts';
import { ActionListView } from './action-list.ts';
import { type ReportFocus, locateFirstFailure, locateVerdict } from './cause.ts';
import { TimelineChart } from './chart.ts';
import { VerdictTable } from './verdict-table.ts';
import { formatRangeUrlHash, formatVerdictUrlHash, parseRangeUrlHash, parseVerdictUrlHash } from './url-hash.ts';
import { LogView } from './log-view.ts';
import { attachPointerHandlers } from './pointer.ts';
import { getPageElement } from './elements.ts';
import { formatTimeRange, type TimeRange } from './time-scale.ts';

const reloadEveryMs = 2000;
/** If a live recording has not grown for this long, assume that `lab watch` was killed. */
const abandonedAfterMs = 60_000;

const report = JSON.parse(getPageElement('#data', HTMLScriptElement).text) as ReportData;
const data = { ...report, ms: report.timelineMs ?? report.ms };
const fullRange: TimeRange = { from: 0, to: Math.max(data.ms, 1) };
const chart = new TimelineChart(data, fullRange);
const table = new VerdictTable(data, toggleVerdict);
const actions = new ActionListView(data);
const log = new LogView(data);
const firstCause = locateFirstFailure(data);
/** The scenario whose row holds the timeline. Times are then shown relative to its fault. */
let selected: TimedVerdict | undefined;

/** Shows a time range. If it contains the cause, the lists scroll to the cause and highlight it. */
function show(range: TimeRange, preferredCause = firstCause): void {
  const cause =
    preferredCause && preferredCause.at >= range.from && preferredCause.at <= range.to ? preferredCause : undefined;
  // While `lab watch` is running, the newest lines matter most.
  const time = cause?.at ?? (data.isLive ? range.to : range.from);
  chart.causeAt = cause?.judged?.verdict === 'passed' ? undefined : cause?.at;
  const origin = selected?.faultAt ?? 0;
  for (const { rows } of [actions, log]) rows.origin = origin;
  chart.show(range, origin);
  actions.show(range, time, cause);
  log.show(range, time, cause);
  getPageElement('#range', HTMLElement).textContent = formatTimeRange(range, origin);
  getPageElement('#all', HTMLButtonElement).disabled = range.from <= 0 && range.to >= fullRange.to;
}

/** Shows a time range and stores it in the URL, so that the view can be linked to. */
function selectRange(range: TimeRange, cause?: ReportFocus): void {
  history.replaceState(null, '', range === fullRange ? ' ' : formatRangeUrlHash(range));
  show(range, cause);
}

/** Opens the timeline at a scenario, below its row. */
function selectVerdict(judged: TimedVerdict): void {
  selected = judged;
  table.openTimeline(judged);
  history.replaceState(null, '', formatVerdictUrlHash(data.judged.indexOf(judged)));
  const cause = locateVerdict(data, judged);
  show(cause.range, cause);
}

function toggleVerdict(judged: TimedVerdict): void {
  if (judged !== selected) {
    selectVerdict(judged);
    return;
  }
  selected = undefined;
  table.closeTimeline();
  history.replaceState(null, '', ' ');
}

/** Opens the timeline below the table, independent of any scenario. */
function selectTimeline(range: TimeRange): void {
  selected = undefined;
  table.openTimeline();
  selectRange(range);
}

for (const legend of document.querySelectorAll<HTMLElement>('.of-clients')) legend.hidden = !data.clients;
const causeButton = getPageElement('#to-cause', HTMLButtonElement);
causeButton.hidden = !firstCause;
causeButton.addEventListener('click', () => {
  if (firstCause?.judged) selectVerdict(firstCause.judged);
  else selectRange(firstCause?.range ?? fullRange);
  chart.element.scrollIntoView({ block: 'nearest' });
});
for (const id of ['#all', '#whole-run'])
  getPageElement(id, HTMLButtonElement).addEventListener('click', () => selectTimeline(fullRange));
const linked = data.judged[parseVerdictUrlHash(location.hash)];
// The table comes first, unless it cannot explain why the run failed.
const initialRange =
  parseRangeUrlHash(location.hash, fullRange) ?? (firstCause?.judged ? undefined : firstCause?.range);
if (linked) selectVerdict(linked);
else if (initialRange || data.judged.length === 0) show(initialRange ?? fullRange);
else table.closeTimeline();

const pointer = attachPointerHandlers(chart, {
  onHover(at) {
    for (const { rows } of [actions, log]) rows.pointAt(at, chart.scale.ms / 200);
  },
  onClick(shape) {
    const judged = data.judged[Number(shape.dataset.judged)];
    if (!judged) return;
    selectVerdict(judged);
    chart.element.scrollIntoView({ block: 'nearest' });
  },
  onSelectRange: selectRange,
  onSelectAll: () => (selected ? selectVerdict(selected) : selectRange(fullRange)),
});
addEventListener('resize', () => chart.show(chart.scale.range));

// `lab watch` keeps rewriting the report. Reload it unless the user is interacting with the page.
if (data.isLive && Date.now() < Date.parse(data.began) + data.ms + abandonedAfterMs) {
  setInterval(() => {
    const isHovered = document.querySelector('.list:hover, #judged:hover') !== null;
    const isInUse = location.hash !== '' || pointer.isDragging() || log.hasSearchQuery() || isHovered;
    if (!isInUse) location.reload();
  }, reloadEveryMs);
}
