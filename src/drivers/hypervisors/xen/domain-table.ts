/* The table that `xl list` and `xm list` print. */

export interface DomainRow {
  readonly name: string;
  readonly id: number;
  readonly memoryMiB: number;
  readonly vcpus: number;
  readonly state: string;
  /** The State column, such as `-b----`. */
  readonly flags: string;
  readonly cpuSeconds: number;
}

/**
 * The flags in the State column, in order of precedence. A domain can have several, such as `s` and `c` after a
 * crash. xl prints the reason for a shutdown after `s`: r, s, c, w (watchdog), S (soft reset) or `?`.
 */
const stateFlags = [
  ['d', 'dying'],
  ['c', 'crashed'],
  ['w', 'crashed'],
  ['s', 'shutdown'],
  ['p', 'paused'],
] as const;

const header = /^\s*Name\s+ID\s+Mem\S*\s+VCPUs\s+State\s+Time/i;
/** The columns are name, ID, memory, VCPUs, state and time. xl allows spaces in a name. */
const row = /^(.*\S)?\s+(\d+)\s+(\d+)\s+(\d+)\s+([^\s\d]+)\s+(\d[\d.]*)/s;
/** xend also lists the stopped domains whose configuration it keeps. They have no ID. */
const stoppedRow = /^\S+\s+\d+\s+\d+\s+(?:-+\s+)?\d+\.\d/;

/**
 * Parses the domains that exist in Xen. A domain with `r`, `b` or no flags is running: `b` (blocked) only means
 * that it is waiting for an interrupt.
 * @returns undefined if the header is missing or a row is malformed, because a domain that is not listed counts as
 *   off
 */
export function parseDomainTable(stdout: string): readonly DomainRow[] | undefined {
  const lines = stdout.split('\n');
  const headerIndex = lines.findIndex((line) => header.test(line));
  if (headerIndex < 0) return undefined;
  const rows: DomainRow[] = [];
  for (const line of lines.slice(headerIndex + 1)) {
    if (line.trim() === '' || stoppedRow.test(line)) continue;
    const [, name = '', id, memory, vcpus, flags, time] = row.exec(line) ?? [];
    if (flags === undefined) return undefined;
    const state = stateFlags.find(([letter]) => flags.includes(letter))?.[1] ?? 'running';
    const numbers = { id: Number(id), memoryMiB: Number(memory), vcpus: Number(vcpus), cpuSeconds: Number(time) };
    rows.push({ name, state, flags, ...numbers });
  }
  return rows;
}
