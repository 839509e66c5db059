/* What has changed in a guest since lab last read it. This file does no I/O. */

/**
 * `guest`: something in the guest that an agent may see. `gain`: the guest has got an address or a mount.
 * `cluster`: the state of the cluster, on all nodes.
 */
export type Changed = 'guest' | 'gain' | 'cluster';

/** A line of `journalctl --output=short-unix`: the time, the host, and the name of the program. */
const journalLine = /^\d+\.\d+ \S+ ([^\s:[]+)/;

/** What a line of listen.sh tells. Undefined if lab's own logins and probes cause such lines. */
export function changedBy(line: string): Changed | undefined {
  const [, program] = journalLine.exec(line) ?? [];
  if (program === undefined) return /^(\d+: \S+\s+inet|mount )/.test(line) ? 'gain' : 'guest';
  // The controller logs its answer when lab asks whether it is idle.
  if (line.includes('Current ping state')) return undefined;
  if (/^(pacemaker|corosync|fence_)/.test(program)) return 'cluster';
  // `ocf_log` of the resource-agents logs as `AGENT(RESOURCE)`.
  return /^sshd|^[\w.-]+\(.+\)$/.test(program) ? undefined : 'guest';
}

/** The address that a guest has got, from a line of listen.sh. Behind a load balancer, each guest has it on `lo`. */
export const gainedAddress = (line: string): string | undefined => /^\d+: (?!lo\s)\S+\s+inet ([\d.]+)/.exec(line)?.[1];

/** Whether a line of listen.sh comes from the journal. */
export const isOfJournal = (line: string): boolean => journalLine.test(line);

/**
 * lab's own logins, reads and listeners, the workers of the kernel, and fence agents. Also the programs that announce a
 * new address, because the address has an event of its own.
 */
const comesAndGoes = /^\d+ ((sh|ip|findmnt|journalctl|IPaddr2|send_arp)$|sshd|kworker|fence_)/;

/**
 * The processes of a guest. They start and end without any event, so lab looks at /proc.
 * A new process counts from the second look that finds it, because the monitors of agents start short-lived processes.
 */
export class Processes {
  #last: ReadonlySet<string> | undefined;
  #lasting = '';

  /** @param listed the lines of look.sh for the processes @returns whether a process has come or gone */
  haveChanged(listed: readonly string[]): boolean {
    const now = listed.filter((line) => !comesAndGoes.test(line));
    const lasting = now.filter((line) => this.#last?.has(line) ?? true).join();
    const hasChanged = lasting !== this.#lasting;
    this.#last = new Set(now);
    this.#lasting = lasting;
    return hasChanged;
  }
}
