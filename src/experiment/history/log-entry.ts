/** A timestamped log line from a host, a guest or the test. */
export interface ReportLogEntry {
  /** In epoch milliseconds, according to the local clock. */
  readonly at: number;
  /** The source: a host or guest name, `test` for test output, or `lab` for a command that the test ran. */
  readonly from: string;
  readonly text: string;
  /** Whether the entry is only housekeeping: lab's repairs, waits or progress messages. */
  readonly isAside?: true;
}
