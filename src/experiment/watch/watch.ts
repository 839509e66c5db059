import { setTimeout } from 'node:timers/promises';
import { withLabContext } from '../../labs/open.ts';
import { assertNotInterrupted, type Session } from '../../labs/session.ts';
import { readQuorateView } from '../../api/wait.ts';
import { LabError } from '../../model/errors.ts';
import type { TimedClusterEvent } from '../history/events.ts';
import { resolveClientConfig, type ClientOptions } from '../clients/client-options.ts';
import type { ExperimentRunner } from '../run/experiment.ts';
import { runExperiment } from '../run/run-experiment.ts';
import { createTestbed } from '../run/testbed.ts';
import { assertLabExists } from '../../labs/lab-not-found.ts';

export interface WatchCallbacks {
  /** Called with the report directory once the first report has been written. */
  readonly onReportReady: (directory: string) => void;
  /** Called once for each guest or resource state change. */
  readonly onChange: (event: TimedClusterEvent) => void;
}

/** Events are held back for this long because an earlier line may still arrive from another guest. */
const lagMs = 500;

/** The key excludes a failed action's output, which may arrive after the result. */
const getEventKey = (event: TimedClusterEvent) => JSON.stringify({ ...event, failure: event.failure?.operation });

/**
 * Implements `lab watch`, which keeps a report up to date until the session is aborted. Injects no faults.
 * @throws InterruptedError when stopped
 * @throws LabError if no cluster is running or the clients' first request fails
 */
export function watchCluster(session: Session, options: ClientOptions, callbacks: WatchCallbacks): Promise<never> {
  return withLabContext(session, async (context) => {
    await assertLabExists(context);
    const clients = resolveClientConfig(context.lab, options);
    await readQuorateView(context);
    const scenario = async (runner: ExperimentRunner) => {
      if (clients) await runner.startClients(clients);
      await runWatchLoop(runner, callbacks);
    };
    const { error = '' } = await runExperiment(createTestbed(context), { name: 'watch', scenario, isRecordOnly: true });
    throw new LabError(error);
  });
}

/** Emits new events and rewrites the live report until the runner's signal aborts. */
export async function runWatchLoop(
  { writeReport, directory, events, signal }: ExperimentRunner,
  callbacks: WatchCallbacks,
): Promise<never> {
  writeReport(true);
  callbacks.onReportReady(directory);
  const emitted = new Map<string, TimedClusterEvent>();
  for (;;) {
    assertNotInterrupted({ signal });
    const now = Date.now();
    const known = new Map(events().map((event) => [getEventKey(event), event]));
    for (const [key, event] of known) {
      if (event.at >= now - lagMs || emitted.has(key)) continue;
      emitted.set(key, event);
      callbacks.onChange(event);
    }
    // In a partition, each side reports the other as lost. Retract the wrong report once fencing has settled it.
    for (const [key, { at, guest, state }] of emitted) {
      if (state !== 'lost' || known.has(key)) continue;
      emitted.delete(key);
      const last = [...known.values()].findLast((event) => event.guest === guest && !event.resource);
      if (!last || (last.state === 'in the cluster' && last.at < at))
        callbacks.onChange({ at: now, guest, state: 'in the cluster' });
    }
    writeReport(true);
    // A long log takes longer to render, so scale the delay to use at most a fifth of a CPU.
    // After an abort, the next iteration exits the loop.
    await setTimeout(Math.max(500, 4 * (Date.now() - now)), undefined, { signal }).catch(() => undefined);
  }
}
