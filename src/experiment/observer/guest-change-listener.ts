import { setTimeout } from 'node:timers/promises';
import { followProgramOutput } from '../../hosts/follow-output.ts';
import type { HostPool } from '../../model/host.ts';
import { sh } from '../../model/sh.ts';
import watchChangesScript from './watch-changes.sh';
import { type GuestChangeKind, classifyChangeLine, parseAddedAddress, isJournalLine } from './guest-changes.ts';
import type { AddressAcquisitionLog } from './overlaps.ts';

/** How long to wait for the first line. Until it arrives, the guest is re-read for every sample. */
const firstLineTimeoutMs = 700;

/** Streams change notifications from a guest over a dedicated connection. */
export class GuestChangeListener {
  readonly #hosts: Pick<HostPool, 'argv'>;
  readonly #guest: string;
  readonly #onChange: (change: GuestChangeKind) => void;
  #stop: (() => void) | undefined;
  #starting = new AbortController();
  /** False until the watchers in the guest are ready, and again once the connection is lost. */
  #isListening = false;
  #listeningSince = 0;
  readonly #addressAddedAt = new Map<string, number>();
  #wasReliedOn = false;
  /** The name of the watcher program that exited, if any. */
  #exitedWatcher: string | undefined;

  constructor(hosts: Pick<HostPool, 'argv'>, guest: string, onChange: (change: GuestChangeKind) => void) {
    this.#hosts = hosts;
    this.#guest = guest;
    this.#onChange = onChange;
  }

  /**
   * Connects unless already connected.
   * @throws LabError
   */
  async start(): Promise<void> {
    if (this.#stop) return;
    const argv = await this.#hosts.argv(this.#guest, sh(watchChangesScript), false);
    this.#stop ??= followProgramOutput(argv, this.#handleLine, this.#disconnect);
    this.#starting = new AbortController();
    await setTimeout(firstLineTimeoutMs, undefined, { signal: this.#starting.signal }).catch(() => undefined);
  }

  /**
   * Returns whether every change is being reported, so that a cached reading can be trusted. If a watcher cannot
   * run, for example because no inotify(7) instance is free, the guest is re-read every time.
   */
  confirmCoverage(): boolean {
    const hasFullCoverage = this.#isListening && this.#exitedWatcher === undefined;
    this.#wasReliedOn ||= hasFullCoverage;
    return hasFullCoverage;
  }

  /** Why a change may have been missed. Undefined unless a watcher exited after being relied on. */
  get coverageGap(): string | undefined {
    return this.#wasReliedOn && this.#exitedWatcher
      ? `${this.#exitedWatcher} exited while watching the guest for changes`
      : undefined;
  }

  get addressLog(): AddressAcquisitionLog {
    return {
      since: this.#isListening && !this.#exitedWatcher ? this.#listeningSince : Infinity,
      at: this.#addressAddedAt,
    };
  }

  /** Disconnects and resets the state for the next `start`. */
  close(): void {
    this.#disconnect();
    this.#exitedWatcher = undefined;
    this.#wasReliedOn = false;
  }

  readonly #disconnect = (): void => {
    this.#stop?.();
    this.#stop = undefined;
    this.#isListening = false;
    this.#starting.abort();
  };

  readonly #handleLine = (line: string): void => {
    this.#exitedWatcher ??= /^ended: (\w+)$/.exec(line)?.[1];
    // The guest may have changed between the last reading and the first line.
    const change = this.#isListening ? classifyChangeLine(line) : 'guest';
    const address = parseAddedAddress(line);
    if (address !== undefined) this.#addressAddedAt.set(address, Date.now());
    if (!this.#isListening) this.#listeningSince = Date.now();
    this.#isListening ||= isJournalLine(line);
    if (this.#isListening) this.#starting.abort();
    if (change) this.#onChange(change);
  };
}
