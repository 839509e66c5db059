import { poll } from '../../util/poll.ts';
import { getLongestOutageMs } from '../verdict/outages.ts';
import { listErrorBursts } from '../verdict/checkers/error-bursts.ts';
import type { ClientConfig } from '../clients/client-options.ts';
import type { RunningClients } from '../clients/start-clients.ts';
import type { FaultHistory } from '../history/fault-history.ts';
import { canChooseFaultyNode } from '../verdict/checkers/failing-requests.ts';
import { selectMeasuredRequests } from '../verdict/requests.ts';
import type { ClientHistory } from '../history/requests.ts';

/**
 * Waits until requests succeed steadily or the downtime limit is exceeded, then has the clients read their data.
 * @param isFinal - whether the fault has been cleared. The clients are then stopped before the read
 * @throws InterruptedError
 */
export async function readClientHistory(
  clients: RunningClients,
  { maxDowntime }: ClientConfig,
  history: FaultHistory,
  isFinal: boolean,
  signal?: AbortSignal,
): Promise<ClientHistory> {
  const { operations, began } = clients;
  const seen = selectMeasuredRequests(operations).length;
  const isExcused = canChooseFaultyNode(history);
  // Excused failures do not count towards the limit. They must stop once the cluster has recovered.
  const countsFrom = isExcused ? Date.now() - began : 0;
  const isDecided = () => {
    const requests = selectMeasuredRequests(operations);
    if (getLongestOutageMs(requests) > maxDowntime) return true;
    if (!requests.slice(seen).some(({ answered }) => answered)) return false;
    const burst = listErrorBursts(clients.listWithOverdue()).at(-1);
    if (!burst?.isOngoing || (isExcused && !isFinal)) return true;
    return burst.to - Math.max(burst.from, countsFrom) > maxDowntime;
  };
  await poll(() => Promise.resolve(isDecided()), { timeoutMs: 2 * maxDowntime + 30_000, intervalMs: 100, signal });
  if (isFinal) await clients.halt();
  return { operations: await clients.readAll(), maxDowntimeMs: maxDowntime, began };
}
