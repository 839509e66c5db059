import { stripNumbers } from '../../../util/text.ts';
import type { Host, HostPool } from '../../../model/host.ts';
import { sh } from '../../../model/sh.ts';
import { runOrThrow } from '../../../util/run-or-throw.ts';
import { findJournalErrorLine } from '../../history/error-lines.ts';
import type { FailureEvidence } from '../../history/evidence.ts';
import type { FailingServer } from './failing-server.ts';
import serverLogs from './server-logs.sh';

/** The end of one of a server's logs. `file` is omitted for the journal. */
export interface LogExcerpt {
  readonly file?: string;
  readonly lines: readonly string[];
}

const maxQuotedLogs = 2;

/** How far back to read the logs of a cluster that was unhealthy before any fault. */
const lookbackMs = 300_000;

/**
 * Reads the end of each of a server's logs.
 * @param since - in epoch milliseconds, or 0 for the entire boot
 * @throws LabError
 */
export async function readServerLogs(
  node: Host,
  server: Pick<FailingServer, 'units' | 'programs' | 'keywords'>,
  since: number,
): Promise<readonly LogExcerpt[]> {
  const seconds = String(Math.floor(since / 1000));
  const logs: LogExcerpt[] = [];
  // A server that an agent starts has no unit, but syslog(3) tags its messages with its name.
  const filters =
    server.units.length > 0
      ? server.units.map((unit) => `--unit=${unit}`)
      : [...new Set([...server.programs, ...server.keywords])].map((name) => `--identifier=${name}`);
  if (filters.length > 0) {
    // A server may log each of the probe's ten connections per second.
    const options = ['--quiet', '--output=cat', '--lines=3000', since > 0 ? `--since=@${seconds}` : '--boot'];
    logs.push({ lines: (await runOrThrow(node, ['journalctl', ...options, ...filters])).stdout.split('\n') });
  }
  if (server.keywords.length === 0) return logs;
  const { stdout } = await runOrThrow(node, sh(serverLogs, seconds, server.keywords.join('|')));
  for (const section of stdout.split(/^==> /m).slice(1)) {
    const [file, text = ''] = section.split(' <==\n');
    logs.push({ file, lines: text.split('\n') });
  }
  return logs;
}

/** Checks whether a log line is about one of `lab`'s own connections, which come from these addresses. */
export const isProbeTrace = (line: string, probeAddresses: readonly string[]): boolean =>
  line.match(/\d+(\.\d+){3}/g)?.some((address) => probeAddresses.includes(address)) ?? false;

/**
 * Picks the line from each log that best explains a failure. Lines that a working node also logged explain nothing,
 * unless a start timed out on them, and neither do the traces of `lab`'s own connections.
 * @param probeAddresses - the addresses that `lab` connects from
 */
export function selectLogEvidence(
  node: string,
  failing: readonly LogExcerpt[],
  working: readonly LogExcerpt[],
  probeAddresses: readonly string[],
): readonly FailureEvidence[] {
  const harmless = new Set(working.flatMap(({ lines }) => lines.map(stripNumbers)));
  const evidence = failing.flatMap(({ file, lines }): readonly FailureEvidence[] => {
    const isHarmless = (line: string, n: number) =>
      harmless.has(stripNumbers(line)) && !lines[n + 1]?.includes('start operation timed out');
    const relevant = lines.filter((line, n) => !isHarmless(line, n) && !isProbeTrace(line, probeAddresses));
    const line = findJournalErrorLine(relevant.join('\n'));
    return line ? [{ type: 'log', node, file, line }] : [];
  });
  return evidence.slice(0, maxQuotedLogs);
}

/**
 * Quotes what a server has logged since the fault. Falls back to the entire boot, because configuration errors are
 * logged at startup.
 * @param since - in epoch milliseconds
 * @throws LabError
 */
export async function readLogEvidence(
  hosts: HostPool,
  server: FailingServer,
  probeAddresses: readonly string[],
  since = Date.now() - lookbackMs,
): Promise<readonly FailureEvidence[]> {
  const { node, workingNode } = server;
  const working = workingNode === undefined ? [] : await readServerLogs(hosts.host(workingNode), server, 0);
  const read = async (from: number) =>
    selectLogEvidence(node, await readServerLogs(hosts.host(node), server, from), working, probeAddresses);
  const recent = await read(since);
  return recent.length > 0 ? recent : read(0);
}
