import type { TestData } from '../data.ts';
import { colourOfGuest } from './colours.ts';
import { findElement } from './elements.ts';
import type { TimeRange } from './time-scale.ts';

type LogLine = TestData['log'][number];

/** The log shows at most this many lines at once, so that the page stays fast. */
const mostLines = 1000;

/** Lines of a boot that tell of no failure and no new start. */
const bootMessage =
  /^(udevadm|mount|dbus-daemon|kernel|systemd\S*)\b(?!.*(\bfailed|panic|Linux version|Journal started))/i;
/** Lines of those parts of corosync that log much at each start. */
const corosyncDetail = /\[(KNET|SERV|QB|WD|VOTEQ|MAIN) *\]/i;

const isOfTest = ({ from }: LogLine) => from === 'test' || from === 'lab';
const isBoring = (line: LogLine) => !isOfTest(line) && (bootMessage.test(line.text) || corosyncDetail.test(line.text));

/** The log below the chart, with its search. */
export class LogView {
  readonly #element = findElement('#log', HTMLElement);
  readonly #search = findElement('input[type=search]', HTMLInputElement);
  readonly #withoutBoot = findElement('input[type=checkbox]', HTMLInputElement);
  readonly #data: TestData;
  #range: TimeRange;
  #rows: readonly { readonly at: number; readonly row: HTMLElement }[] = [];

  constructor(data: TestData, range: TimeRange) {
    this.#data = data;
    this.#range = range;
    for (const input of [this.#search, this.#withoutBoot])
      input.addEventListener('input', () => this.show(this.#range));
  }

  /** Shows the lines of this time that the search finds. */
  show(range: TimeRange): void {
    this.#range = range;
    const word = this.#search.value.toLowerCase();
    const hidesBoring = this.#withoutBoot.checked;
    const found = this.#data.log
      .filter(({ at }) => at >= range.from && at <= range.to)
      .filter((line) => !(hidesBoring && isBoring(line)))
      .filter(({ from, text }) => `${from} ${text}`.toLowerCase().includes(word));
    // While `lab watch` runs, the newest lines matter most.
    const shown = this.#data.isLive ? found.slice(-mostLines) : found.slice(0, mostLines);
    this.#rows = shown.map((line) => ({ at: line.at, row: rowOf(line, this.#data.guests) }));
    this.#element.replaceChildren(...this.#rows.map(({ row }) => row));
    if (found.length > mostLines) this.#element.append(`These are only ${mostLines} lines: choose a shorter time`);
  }

  /** Scrolls to a time, and marks the lines near it. */
  pointAt(time: number): void {
    const nearMs = (this.#range.to - this.#range.from) / 200;
    for (const { at, row } of this.#rows) row.classList.toggle('now', Math.abs(at - time) < nearMs);
    const next = this.#rows.find(({ at }) => at >= time) ?? this.#rows.at(-1);
    if (next) this.#element.scrollTop = next.row.offsetTop - this.#element.offsetTop - 150;
  }

  scrollToEnd(): void {
    this.#element.scrollTop = this.#element.scrollHeight;
  }

  /** Whether somebody searches or reads the log. */
  isInUse(): boolean {
    return this.#search.value !== '' || this.#element.matches(':hover');
  }
}

function rowOf(line: LogLine, guests: readonly string[]): HTMLElement {
  const cell = (name: string, textContent: string, className = '') =>
    Object.assign(document.createElement(name), { textContent, className });
  const who = cell('i', line.from);
  if (!isOfTest(line)) who.style.color = colourOfGuest(line.from, guests);
  const isWrong = /\b(error|crit|panic)\b/i.test(line.text);
  const row = document.createElement('div');
  row.append(cell('b', (line.at / 1000).toFixed(3), 'soft'), who, cell('span', line.text, isWrong ? 'wrong' : ''));
  return row;
}
