import { stripNumbers } from '../../util/text.ts';
import { isExpectedFailure } from '../../model/errors.ts';
import { identifyServer } from '../observer/evidence/failing-server.ts';
import { type LogExcerpt, readServerLogs } from '../observer/evidence/logs.ts';
import type { ClusterUnderTest } from '../observer/cluster-under-test.ts';
import type { FaultHistory } from '../history/fault-history.ts';
import { listGuestsHoldingResource, getFaultPeriod } from '../history/samples.ts';
import { checkHistory } from '../verdict/checkers/all.ts';
import type { Violation } from '../history/violation.ts';
import { truncateText } from '../../model/excerpt.ts';

/*
 * A server that cannot read its zone, certificate or data still accepts connections. Without clients, only its log
 * shows that a standby cannot serve.
 */

/** The messages for EACCES and ENOENT. Other errors are too common in the logs of a healthy server. */
const fileErrorPattern = /permission denied|no such file|file not found/i;

/** Returns the first file error that the original node has not logged too. */
export function findNewFileError(logs: readonly LogExcerpt[], original: readonly LogExcerpt[]): string | undefined {
  const listErrors = (excerpts: readonly LogExcerpt[]) =>
    excerpts.flatMap(({ lines }) => lines).filter((line) => fileErrorPattern.test(line));
  const harmless = new Set(listErrors(original).map(stripNumbers));
  return listErrors(logs)
    .find((line) => !harmless.has(stripNumbers(line)))
    ?.trim();
}

/**
 * After a planned failover that passed, warns about the file errors that only the new node has logged.
 * @throws InterruptedError
 */
export async function findUnreadableFiles(
  { context: { hosts }, resources, observer }: ClusterUnderTest,
  history: FaultHistory | undefined,
): Promise<readonly Violation[]> {
  const { recoversWithoutFencing, reaction, victims: [victim] = [], affectedResources = [] } = history?.rule ?? {};
  const failedOver = history && getFaultPeriod(history)?.samples.at(-1);
  if (
    !history ||
    !failedOver ||
    !victim ||
    !recoversWithoutFencing ||
    reaction !== 'moves' ||
    checkHistory(history).length > 0
  )
    return [];
  // A replica logs missing files while it recovers.
  const moved = resources.filter(({ id, isPromotable }) => affectedResources.includes(id) && !isPromotable);
  const server = identifyServer(moved, observer.endpoints);
  const nodes = new Set(moved.flatMap(({ id }) => listGuestsHoldingResource(failedOver, id)));
  try {
    const violations: Violation[] = [];
    for (const node of nodes) {
      const readLogs = (name: string) => readServerLogs(hosts.host(name), server, 0);
      const line = findNewFileError(...(await Promise.all([readLogs(node), readLogs(victim)])));
      if (line === undefined) continue;
      const quote = truncateText(line, 300);
      violations.push({
        type: 'risk',
        node,
        topic: `file errors on ${node}`,
        detail: `${node} took over, but may be unable to serve: unlike ${victim}, it logged "${quote}"`,
        hint: 'to test responses, set clients.read in lab.yaml',
      });
    }
    return violations;
  } catch (error) {
    if (!isExpectedFailure(error) || error.exitCode !== 1) throw error;
    return [{ type: 'blind-spot', detail: `cannot compare the servers' logs: ${error.message}` }];
  }
}
