import { getGuestColour } from './colours.ts';

/** Creates an HTML element. String children become text nodes and are never parsed as markup. */
export function createHtmlElement<Name extends keyof HTMLElementTagNameMap>(
  name: Name,
  className: string,
  ...children: (Node | string)[]
): HTMLElementTagNameMap[Name] {
  const element = Object.assign(document.createElement(name), { className });
  element.append(...children);
  return element;
}

/** Creates the leading cells of a log or action row: the time in seconds, and the source. */
export function createTimeAndSourceCells(at: number, name: string, guests: readonly string[]): HTMLElement[] {
  const source = createHtmlElement('i', '', name);
  if (guests.includes(name)) source.style.color = getGuestColour(name, guests);
  return [createHtmlElement('b', 'soft', (at / 1000).toFixed(3)), source];
}

/** Limits the rows rendered at once, to keep the page responsive. */
const maxRows = 1000;

/** A scrollable list with one row per timestamped item. */
export class TimedRowList<T extends { readonly at: number }> {
  readonly #element: HTMLElement;
  /** The time that rows show as 0. */
  origin = 0;
  readonly #createRow: (item: T) => HTMLElement;
  #rows: readonly { readonly at: number; readonly row: HTMLElement }[] = [];

  constructor(element: HTMLElement, createRow: (item: T) => HTMLElement) {
    this.#element = element;
    this.#createRow = createRow;
  }

  /**
   * Shows the items and scrolls to `time`. If there are too many, shows only those around that time.
   * @param items - sorted by time
   * @param causes - the items to highlight; if there are any, the list scrolls to the last one instead
   */
  show(items: readonly T[], time: number, causes: readonly T[]): void {
    const before = items.filter(({ at }) => at < time).length;
    const first = Math.max(0, Math.min(before - maxRows / 2, items.length - maxRows));
    this.#rows = items.slice(first, first + maxRows).map((item) => {
      const row = this.#createRow({ ...item, at: item.at - this.origin });
      row.classList.toggle('cause', causes.includes(item));
      return { at: item.at, row };
    });
    this.#element.replaceChildren(...this.#rows.map(({ row }) => row));
    if (items.length > maxRows) this.#element.append(`Showing only ${maxRows} lines; select a shorter time range`);
    const marked = this.#rows.findLast(({ row }) => row.classList.contains('cause'));
    scrollToRow(this.#element, marked?.row ?? this.#rowAt(time));
  }

  /** Scrolls to a time and highlights the rows within `nearMs` of it. */
  pointAt(time: number, nearMs: number): void {
    for (const { at, row } of this.#rows) row.classList.toggle('now', Math.abs(at - time) < nearMs);
    scrollToRow(this.#element, this.#rowAt(time));
  }

  #rowAt(time: number): HTMLElement | undefined {
    return (this.#rows.find(({ at }) => at >= time) ?? this.#rows.at(-1))?.row;
  }
}

/** Centres a row in its list. Unlike `scrollIntoView`, this never scrolls the page. */
function scrollToRow(list: HTMLElement, row: HTMLElement | undefined): void {
  if (row) list.scrollTop = row.offsetTop - Math.max(0, list.clientHeight - row.offsetHeight) / 2;
}
