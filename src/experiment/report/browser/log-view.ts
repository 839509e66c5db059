import type { ReportData } from '../data.ts';
import type { ReportLogEntry } from '../../history/log-entry.ts';
import type { ReportFocus } from './cause.ts';
import { getPageElement } from './elements.ts';
import { createHtmlElement, TimedRowList, createTimeAndSourceCells } from './rows.ts';
import type { TimeRange } from './time-scale.ts';

/** Matches routine boot messages, except those that indicate a failure or the start of a boot. */
const bootMessage =
  /^(udevadm|mount|dbus-daemon|kernel|systemd\S*)\b(?!.*(\bfailed|panic|Linux version|Journal started))/i;
/** Matches the corosync subsystems that are noisy at startup. */
const corosyncDetail = /\[(KNET|SERV|QB|WD|VOTEQ|MAIN) *\]/i;

const isFromTest = ({ from }: ReportLogEntry) => from === 'test' || from === 'lab';
const isNoise = (line: ReportLogEntry) =>
  !isFromTest(line) && [bootMessage, corosyncDetail].some((pattern) => pattern.test(line.text));

/** The searchable log below the chart. */
export class LogView {
  readonly rows: TimedRowList<ReportLogEntry>;
  readonly #search = getPageElement('input[type=search]', HTMLInputElement);
  readonly #hideBoot = getPageElement('input[type=checkbox]', HTMLInputElement);
  readonly #log: readonly ReportLogEntry[];
  #refresh: (() => void) | undefined;

  constructor({ log, guests }: ReportData) {
    this.#log = log;
    this.rows = new TimedRowList(getPageElement('#log', HTMLElement), (line) => createRow(line, guests));
    for (const input of [this.#search, this.#hideBoot]) input.addEventListener('input', () => this.#refresh?.());
  }

  /**
   * Shows the lines within a time range that match the search.
   * @param time - the time to scroll to
   */
  show(range: TimeRange, time: number, cause?: ReportFocus): void {
    this.#refresh = () => this.show(range, time, cause);
    const query = this.#search.value.toLowerCase();
    const hidesNoise = this.#hideBoot.checked;
    const found = this.#log
      .filter(({ at }) => at >= range.from && at <= range.to)
      .filter((line) => !(hidesNoise && isNoise(line)))
      .filter(({ from, text }) => `${from} ${text}`.toLowerCase().includes(query));
    this.rows.show(found, time, cause?.lines ?? []);
  }

  hasSearchQuery(): boolean {
    return this.#search.value !== '';
  }
}

function createRow({ at, from, text, isAside }: ReportLogEntry, guests: readonly string[]): HTMLElement {
  const isError = !isAside && /\b(error|crit|panic)\b|^failed: /i.test(text);
  const message = createHtmlElement('span', isError ? 'wrong' : '', text);
  return createHtmlElement('div', isAside ? 'aside' : '', ...createTimeAndSourceCells(at, from, guests), message);
}
