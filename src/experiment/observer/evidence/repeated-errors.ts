import { setTimeout } from 'node:timers/promises';
import { stripNumbers, subtractLines } from '../../../util/text.ts';
import { listRepeatedErrors } from '../../history/error-lines.ts';
import type { Host } from '../../../model/host.ts';
import type { FailingServer } from './failing-server.ts';
import type { FailureEvidence } from '../../history/evidence.ts';
import { readServerLogs, isProbeTrace } from './logs.ts';

/* Finds the error that a server logs again and again, as a replica does that cannot log in to its primary. */

/** How long to watch a recovered server's logs. Replicas typically retry every one to five seconds. */
export const errorWatchMs = 6000;

/**
 * Picks the error that best explains a failure: the most frequent one that is still being logged, if there is any.
 * @param lines - a server's logs
 * @param recent - what it has logged since the cluster recovered
 */
function selectRepeatedError(node: string, lines: readonly string[], recent: readonly string[]) {
  const recentShapes = new Set(recent.map(stripNumbers));
  const errors = listRepeatedErrors(lines).map(({ line, count }) => {
    const isOngoing = recentShapes.has(stripNumbers(line));
    return { type: 'repeated-error', node, line: line.trim(), count, isOngoing } as const;
  });
  return errors.find(({ isOngoing }) => isOngoing) ?? errors[0];
}

/**
 * Reads the error that a server keeps logging on a node.
 * @param watchMs - how long to wait for the error to recur. Pass 0 during a fault, which causes errors of its own
 * @throws LabError
 */
export async function readRepeatedError(
  node: Host,
  server: Pick<FailingServer, 'units' | 'programs' | 'keywords'>,
  probeAddresses: readonly string[],
  watchMs: number,
): Promise<readonly FailureEvidence[]> {
  const before = await readServerLogs(node, server, 0);
  const since = Date.now();
  await setTimeout(watchMs);
  const after = watchMs > 0 ? await readServerLogs(node, server, since) : [];
  // Only the journal can be read from a given time.
  const recent = after.flatMap(({ file, lines }) =>
    file === undefined ? lines : subtractLines(lines, before.find((log) => log.file === file)?.lines ?? []),
  );
  const lines = [...before.flatMap((log) => log.lines), ...recent].filter(
    (line) => !isProbeTrace(line, probeAddresses),
  );
  const error = selectRepeatedError(node.name, lines, recent);
  return error ? [error] : [];
}
