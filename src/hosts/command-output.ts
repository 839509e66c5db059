import { StringDecoder } from 'node:string_decoder';

/** The limit on each of a command's output streams, since a guest could send unlimited output. */
export const maxOutputMB = 100;

/** The longest report is `begin` (supervisor.sh). */
const maxReportBytes = 200;

/** How much of the output before `begin` is kept to explain a failed connection. */
const maxPreambleLength = 10_000;

/** Separates a command's stdout or stderr from the reports that supervisor.sh writes to the same stream. */
export class CommandOutput {
  /** The reports so far: each one's arguments, keyed by its first word. */
  readonly reports = new Map<string, readonly string[]>();
  /** The end of what arrived before the command started, such as errors from ssh. */
  preamble = '';
  readonly #token: string;
  readonly #chunks: Buffer[] = [];
  readonly #onLine: ((line: string) => void) | undefined;
  readonly #decoder = new StringDecoder();
  #unfinishedLine = '';
  #length = 0;
  /** The end of an unfinished line, which may turn out to be a report. */
  #undecided: Buffer = Buffer.alloc(0);

  /** @param onLine - called with each line of the command's output */
  constructor(token: string, onLine?: (line: string) => void) {
    this.#token = `${token} `;
    this.#onLine = onLine;
  }

  get isTooLong(): boolean {
    return this.#length > maxOutputMB * 1e6;
  }

  push(chunk: Buffer): void {
    let bytes = Buffer.concat([this.#undecided, chunk]);
    for (let start = bytes.indexOf(this.#token); start >= 0; start = bytes.indexOf(this.#token)) {
      const end = bytes.indexOf('\n', start);
      if (end < 0) break;
      this.#append(bytes.subarray(0, start));
      const [name = '', ...args] = bytes.toString('utf8', start + this.#token.length, end).split(' ');
      this.reports.set(name, args);
      bytes = bytes.subarray(end + 1);
    }
    const decided = Math.max(bytes.lastIndexOf('\n') + 1, bytes.length - maxReportBytes);
    this.#append(bytes.subarray(0, decided));
    this.#undecided = bytes.subarray(decided);
  }

  /** Returns the command's output. Call this when no more is expected. */
  finish(): string {
    this.#append(this.#undecided);
    if (this.#unfinishedLine !== '') this.#onLine?.(this.#unfinishedLine);
    return Buffer.concat(this.#chunks).toString();
  }

  #append(bytes: Buffer): void {
    // Anything after `end` comes from a process that the command left in the background.
    if (this.reports.has('end') || this.isTooLong) return;
    if (!this.reports.has('begin')) {
      this.preamble = (this.preamble + bytes.toString()).slice(-maxPreambleLength);
      return;
    }
    this.#chunks.push(bytes);
    this.#length += bytes.length;
    if (!this.#onLine) return;
    const [first = '', ...others] = this.#decoder.write(bytes).split(/\r\n|[\r\n]/);
    const lines = [this.#unfinishedLine + first, ...others];
    this.#unfinishedLine = lines.pop() ?? '';
    for (const line of lines) this.#onLine(line);
  }
}
