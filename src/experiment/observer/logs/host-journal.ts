import type { HostName } from '../../../model/host.ts';
import type { ReportLogEntry } from '../../history/log-entry.ts';

/** Matches SSH logins, fence_virtd's per-packet messages and Pacemaker's replies to lab's idle checks. */
const noisePattern = /^sshd\[|^\S+ (Request \d+ seqno|Plain TCP request| ?notice: Current ping state)/;

/** The parsed journal of one host. Lines that are read again after a reconnect are deduplicated. */
export class HostJournal {
  readonly entries: ReportLogEntry[] = [];
  readonly #host: HostName;
  readonly #since: number;
  readonly #seen = new Set<string>();
  /** How far the local clock is ahead of the host's clock. */
  #aheadMs = 0;
  /** Whether subsequent lines without a timestamp belong to the last entry. */
  #acceptsContinuation = false;

  /** @param since - older lines are dropped; in epoch milliseconds */
  constructor(host: HostName, since: number) {
    this.#host = host;
    this.#since = since;
  }

  /** The time of the last entry, or `since` if there is none. */
  get lastEntryAt(): number {
    return this.entries.at(-1)?.at ?? this.#since;
  }

  /**
   * Parses a line of `journalctl --output=short-unix`: `1766398280.123456 molly corosync[250]: …`.
   * @param now - when the line arrived
   */
  add(line: string, now: number): void {
    const [, seconds, text = ''] = /^(\d+\.\d+) \S+ (.*)$/.exec(line) ?? [];
    if (seconds === undefined) {
      this.#appendContinuation(line);
      return;
    }
    this.#acceptsContinuation = !this.#seen.has(line) && !noisePattern.test(text);
    if (!this.#acceptsContinuation) return;
    this.#seen.add(line);
    const stamp = 1000 * Number(seconds);
    // A line cannot arrive before it is written, so a future timestamp means that the host's clock was changed.
    this.#aheadMs = Math.min(this.#aheadMs, now - stamp);
    const at = stamp + this.#aheadMs;
    if (at < this.#since && this.entries.length === 0) this.#acceptsContinuation = false;
    // Preserve the line order even if the clock was set back.
    else this.entries.push({ at: Math.max(at, this.lastEntryAt), from: this.#host, text });
  }

  /** Appends a continuation line of a multi-line message, which journalctl indents. */
  #appendContinuation(line: string): void {
    const entry = this.#acceptsContinuation && this.entries.pop();
    if (entry) this.entries.push({ ...entry, text: `${entry.text}\n${line.trim()}` });
  }

  /**
   * Updates the clock offset from a reading that the host took between `requestedAt` and `now`.
   * @param seconds - the host's time, in epoch seconds
   */
  updateClockOffset(seconds: number, requestedAt: number, now: number): void {
    const stamp = 1000 * seconds;
    this.#aheadMs = Math.min(Math.max(this.#aheadMs, requestedAt - stamp), now - stamp);
  }
}
