import { setTimeout } from 'node:timers/promises';
import type { ServiceNodeHealth } from '../../../drivers/clusters/view.ts';
import { getErrorMessage } from '../../../model/errors.ts';
import { formatHealthLogLines, getServiceRole } from '../../clusters/service/events.ts';
import type { ReportLogEntry } from '../../history/log-entry.ts';

/** The delay between runs of a guest's health check. It takes as much CPU time as several client requests. */
const pollIntervalMs = { changing: 500, quiet: 2000 };

/** Polls a guest's health and records every change. */
export class HealthFollower {
  readonly journal: ReportLogEntry[] = [];
  /** Whether the guest last reported itself as the leader. */
  isLeader = false;
  readonly #abortController = new AbortController();
  readonly #isQuietSince: (at: number) => boolean;

  /** @param isQuietSince - whether nothing suggests that the service has changed since a time in epoch milliseconds */
  constructor(guest: string, read: () => Promise<ServiceNodeHealth>, isQuietSince: (at: number) => boolean) {
    this.#isQuietSince = isQuietSince;
    this.#follow(read).catch((error: unknown) => {
      const text = `health monitoring stopped: ${getErrorMessage(error)}`;
      this.journal.push({ at: Date.now(), from: guest, text });
    });
  }

  stop(): void {
    this.#abortController.abort();
  }

  async #follow(read: () => Promise<ServiceNodeHealth>): Promise<void> {
    const { signal } = this.#abortController;
    let previousLines: readonly string[] = [];
    for (;;) {
      const requestedAt = Date.now();
      const first = await read();
      // Retry once, since lab itself sometimes closes connections, for example while repairing the cluster.
      const health = first.is === 'silent' ? await read() : first;
      if (signal.aborted) return;
      // An unhealthy guest may be slow to respond. Backdate the entry so that the report does not show the guest as
      // leader in the meantime.
      const at = health.is === 'healthy' ? Date.now() : requestedAt;
      const lines = formatHealthLogLines(health);
      for (const text of lines) if (!previousLines.includes(text)) this.journal.push({ at, from: health.guest, text });
      previousLines = lines;
      this.isLeader = getServiceRole(health) === 'leader';
      if (!(await this.#waitUntilDue(requestedAt))) return;
    }
  }

  /** @returns false if the follower has been stopped */
  async #waitUntilDue(requestedAt: number): Promise<boolean> {
    const { signal } = this.#abortController;
    for (let ms = 0; ms < pollIntervalMs.quiet; ms += pollIntervalMs.changing) {
      if (!(await setTimeout(pollIntervalMs.changing, true, { signal, ref: false }).catch(() => false))) return false;
      // A program may log a change just before it takes effect.
      if (!this.#isQuietSince(requestedAt - pollIntervalMs.changing)) break;
    }
    return true;
  }
}
