import { setTimeout } from 'node:timers/promises';
import type { ServiceNodeHealth } from '../../../drivers/clusters/view.ts';
import { getErrorMessage } from '../../../model/errors.ts';
import { formatHealthLogLines } from '../../clusters/service/events.ts';
import type { ReportLogEntry } from '../../history/log-entry.ts';

/** The delay between runs of a guest's health check. */
const pollIntervalMs = 500;

/** Polls a guest's health and records every change. */
export class HealthFollower {
  readonly journal: ReportLogEntry[] = [];
  readonly #abortController = new AbortController();

  constructor(guest: string, read: () => Promise<ServiceNodeHealth>) {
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
      const shouldContinue = await setTimeout(pollIntervalMs, true, { signal, ref: false }).catch(() => false);
      if (!shouldContinue) return;
    }
  }
}
