/** A report shows this many of the first and of the last lines that a program prints. It leaves out the others. */
const shownLines = { first: 10_000, last: 200 };

/** In characters. A report shows no more of one line. */
const longestLine = 10_000;

/** Collects what a program prints on several streams, so that their lines do not mix. */
export class ProgramOutput {
  /** The number of characters until now. */
  length = 0;
  readonly #onLine: ((text: string) => void) | undefined;
  /** Pieces with whole lines. */
  readonly #pieces: string[] = [];
  /** The line that each stream has begun. */
  readonly #begun = new Map<object, string>();
  #toldLines = 0;
  #toldPieces = 0;

  constructor(onLine?: (text: string) => void) {
    this.#onLine = onLine;
  }

  add(stream: object, text: string): void {
    this.length += text.length;
    const end = text.lastIndexOf('\n') + 1;
    const begun = this.#begun.get(stream) ?? '';
    this.#begun.set(stream, end === 0 ? begun + text : text.slice(end));
    if (end > 0) this.#addLines(begun + text.slice(0, end));
  }

  /** Tells the last lines. @returns the whole output */
  end(): string {
    for (const begun of this.#begun.values()) if (begun !== '') this.#addLines(`${begun}\n`);
    const untold = this.#onLine ? this.#pieces.slice(this.#toldPieces).join('') : '';
    if (untold !== '') {
      const last = linesOf(untold.slice(-shownLines.last * longestLine)).slice(-shownLines.last);
      if (last.join('\n').length + 1 < untold.length) this.#tell(['… lab leaves out lines here']);
      this.#tell(last);
    }
    return this.#pieces.join('');
  }

  #addLines(piece: string): void {
    this.#pieces.push(piece);
    if (!this.#onLine || this.#toldLines >= shownLines.first) return;
    this.#toldPieces++;
    this.#tell(linesOf(piece));
  }

  #tell(lines: readonly string[]): void {
    this.#toldLines += lines.length;
    for (const line of lines) this.#onLine?.(line.slice(0, longestLine));
  }
}

const linesOf = (piece: string) => piece.replace(/\r?\n$/, '').split(/\r?\n|\r/);
