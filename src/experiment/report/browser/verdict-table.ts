import type { TimedVerdict, ReportData } from '../data.ts';
import { getPageElement } from './elements.ts';
import { listOutageSegments } from './outage-segments.ts';
import { createHtmlElement } from './rows.ts';

const verdicts = ['failed', 'unknown', 'warning', 'skipped', 'passed'] as const;

/** Lists every scenario's verdict and figures in the order of the terminal, grouped by service. */
export class VerdictTable {
  readonly #timeline = getPageElement('#timeline', HTMLElement);
  /** The row group that holds the timeline of the selected scenario. */
  readonly #timelineRow = createHtmlElement('tbody', 'timeline');
  readonly #timelineCell = document.createElement('td');
  readonly #rows = new Map<TimedVerdict, HTMLElement>();

  /** @param onSelect - called with the scenario that the user clicked */
  constructor({ judged }: ReportData, onSelect: (judged: TimedVerdict) => void) {
    const cells = judged.flatMap(({ figures }) => Object.entries(figures?.cells ?? {}));
    const columns = [...new Set(cells.flatMap(([title, text]) => (text === '' ? [] : title)))];
    const longestMs = Math.max(1, ...judged.map(({ figures }) => figures?.downtimeMs ?? 0));
    const table = getPageElement('#judged', HTMLTableElement);
    for (const [n, scenario] of judged.entries()) {
      const { service } = scenario;
      if (service !== undefined && service !== judged[n - 1]?.service) {
        const end = judged.findIndex((other, index) => index > n && other.service !== service);
        const isMeasured = judged.slice(n, end < 0 ? undefined : end).some(({ figures }) => figures);
        const titles = columns.map((title) => createHtmlElement('th', 'figure', isMeasured ? title : ''));
        const name = Object.assign(createHtmlElement('th', '', service), { colSpan: 2 });
        table.createTBody().append(createHtmlElement('tr', '', name, ...titles, createHtmlElement('th', '')));
      }
      const row = createScenarioRows(scenario, columns, longestMs);
      // Ignore the click if the user is selecting text, for example to copy a command.
      row.addEventListener('click', () => {
        if (getSelection()?.isCollapsed !== false) onSelect(scenario);
      });
      this.#rows.set(scenario, row);
      table.append(row);
    }
    this.#timelineCell.colSpan = columns.length + 3;
    this.#timelineRow.append(createHtmlElement('tr', '', this.#timelineCell));
    getPageElement('#counts', HTMLElement).textContent = countVerdicts(judged);
    getPageElement('#phases', HTMLElement).hidden = !judged.some(({ figures }) => figures?.phases);
    getPageElement('#verdicts', HTMLElement).hidden = judged.length === 0;
  }

  /** Shows the timeline below a scenario's row, or below the table if none is given. */
  openTimeline(selected?: TimedVerdict): void {
    this.closeTimeline();
    this.#timeline.hidden = false;
    const row = selected && this.#rows.get(selected);
    if (!row) return;
    row.classList.add('open');
    row.querySelector('button')?.setAttribute('aria-expanded', 'true');
    this.#timelineCell.append(this.#timeline);
    row.after(this.#timelineRow);
  }

  closeTimeline(): void {
    getPageElement('#verdicts', HTMLElement).after(this.#timeline);
    this.#timeline.hidden = true;
    this.#timelineRow.remove();
    for (const row of this.#rows.values()) {
      row.classList.remove('open');
      row.querySelector('button')?.setAttribute('aria-expanded', 'false');
    }
  }
}

function countVerdicts(judged: readonly TimedVerdict[]): string {
  const counts = verdicts.map((verdict) => ({ verdict, n: judged.filter((item) => item.verdict === verdict).length }));
  return counts
    .filter(({ n }) => n > 0)
    .map(({ verdict, n }) => `${n} ${verdict === 'warning' && n > 1 ? 'warnings' : verdict}`)
    .join(', ');
}

/** Creates a row for the summary and the figures, and one for the details if there are any. */
function createScenarioRows(scenario: TimedVerdict, columns: readonly string[], longestMs: number): HTMLElement {
  const { verdict, message, figures } = scenario;
  const [summary = '', ...details] = message.split('\n');
  // The button lets the keyboard open the row.
  const summaryCell = createHtmlElement('td', 'message', createHtmlElement('button', '', summary));
  if (!figures) summaryCell.colSpan = columns.length + 2;
  const figureCells = figures
    ? [
        ...columns.map((title) => createHtmlElement('td', 'figure', figures.cells[title] ?? '')),
        createOutageCell(scenario, longestMs),
      ]
    : [];
  const verdictCell = createHtmlElement('td', '', createHtmlElement('i', verdict, verdict));
  const summaryRow = createHtmlElement('tr', '', verdictCell, summaryCell, ...figureCells);
  const lines = details.map((line) => createHtmlElement('samp', '', line));
  const cell = Object.assign(createHtmlElement('td', 'message', ...lines), { colSpan: columns.length + 2 });
  const detailRows = lines.length > 0 ? [createHtmlElement('tr', '', createHtmlElement('td', ''), cell)] : [];
  return createHtmlElement('tbody', 'scenario', summaryRow, ...detailRows);
}

/** Draws the longest outage as a bar, on a scale that all rows share. */
function createOutageCell(scenario: TimedVerdict, longestMs: number): HTMLElement {
  const segments = listOutageSegments(scenario).map(({ from, to, colour, title }) => {
    const segment = Object.assign(createHtmlElement('span', ''), { title });
    Object.assign(segment.style, { width: `${(100 * (to - from)) / longestMs}%`, background: colour });
    return segment;
  });
  const { breakdown, caveat } = scenario.figures ?? {};
  const isLongest = scenario.figures?.downtimeMs === longestMs;
  const notes = [breakdown, isLongest ? caveat : undefined].flatMap((text) =>
    text === undefined ? [] : createHtmlElement('small', 'soft', text),
  );
  return createHtmlElement('td', 'outage', createHtmlElement('div', 'bar', ...segments), ...notes);
}
