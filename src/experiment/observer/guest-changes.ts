/* Detects what has changed in a guest since it was last read. This file does no I/O. */

/**
 * - `guest`: any change in the guest that an agent might see.
 * - `gain`: the guest acquired an IP address or a mount.
 * - `cluster`: a change in cluster state, which affects all nodes.
 */
export type GuestChangeKind = 'guest' | 'gain' | 'cluster';

/** Matches a line from `journalctl --output=short-unix`: timestamp, hostname and program name. */
const journalLine = /^\d+\.\d+ \S+ ([^\s:[]+)/;

/** Classifies a line from watch-changes.sh. Returns undefined for noise caused by `lab`'s own logins and probes. */
export function classifyChangeLine(line: string): GuestChangeKind | undefined {
  const [, program] = journalLine.exec(line) ?? [];
  if (program === undefined) return /^(\d+: \S+\s+inet|mount )/.test(line) ? 'gain' : 'guest';
  // The controller logs its response whenever it is asked whether it is idle.
  if (line.includes('Current ping state')) return undefined;
  if (/^(pacemaker|corosync|fence_)/.test(program)) return 'cluster';
  // Agents such as pgsql switch users in every monitor and probe. A server that one starts shows up as a process.
  if (/ pam_unix\((runuser|su)(-l)?:session\)| su\[\d+\]: \(to /.test(line)) return undefined;
  // `ocf_log` from resource-agents logs as `AGENT(RESOURCE)`.
  return /^sshd|^[\w.-]+\(.+\)$/.test(program) ? undefined : 'guest';
}

/** Parses a new address from a watch-changes.sh line. Ignores `lo`, where every guest behind a load balancer has it. */
export const parseAddedAddress = (line: string): string | undefined =>
  /^\d+: (?!lo\s)\S+\s+inet ([\d.]+)/.exec(line)?.[1];

/** Checks whether a line from watch-changes.sh came from the journal. */
export const isJournalLine = (line: string): boolean => journalLine.test(line);

/**
 * Matches `lab`'s own logins, reads and watchers, kernel workers and fence agents. Also matches the programs that
 * announce a new address, since the address produces its own event.
 */
const ignoredProcessPattern = /^\d+ ((sh|ip|findmnt|journalctl|IPaddr2|send_arp)$|sshd|kworker|fence_)/;

/**
 * Tracks a guest's processes through /proc listings, since they start and exit without any event. A new process
 * only counts once it has been seen twice, because agent monitors spawn short-lived ones.
 */
export class ProcessChangeTracker {
  #last: ReadonlySet<string> | undefined;
  #longLived = '';

  /**
   * Records a new listing and returns whether any process has started or exited.
   * @param lines - the process lines from list-processes.sh
   */
  haveChanged(lines: readonly string[]): boolean {
    const now = lines.filter((line) => !ignoredProcessPattern.test(line));
    const longLived = now.filter((line) => this.#last?.has(line) ?? true).join();
    const hasChanged = longLived !== this.#longLived;
    this.#last = new Set(now);
    this.#longLived = longLived;
    return hasChanged;
  }
}
