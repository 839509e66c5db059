import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import type { PossibleFault } from '../history/fault-history.ts';
import type { ReportLogEntry } from '../history/log-entry.ts';

/* The commands of a `lab test` program, in $LAB_CALLS. A line has epoch seconds and a command (log-call.sh). */

/** Logs a library call, in the words of its CLI equivalent. Does nothing outside `lab test`. */
export function appendToCallLog({ LAB_CALLS: path }: NodeJS.ProcessEnv, text: string): void {
  if (path) appendFileSync(path, `${(Date.now() / 1000).toFixed(3)} ${text}\n`);
}

/** Reads the commands so far. The file does not exist before the first one. */
export function readCallLog(path: string | undefined): readonly ReportLogEntry[] {
  const text = path !== undefined && existsSync(path) ? readFileSync(path, 'utf8') : '';
  return [...text.matchAll(/^(\d+\.\d+) (.*)$/gm)].map(([, seconds, command = '']) => {
    return { at: 1000 * Number(seconds), from: 'lab', text: command };
  });
}

/** Returns the commands that may have injected a fault. Those that differ only in a number count as the same. */
export function listPossibleFaults(calls: readonly ReportLogEntry[]): readonly PossibleFault[] {
  const candidates = calls.filter(({ text }) => !/^lab (status|wait|logs)( |$)/.test(text));
  const byCommand = Map.groupBy(candidates, ({ text }) => text.replace(/\b\d+\b/g, 'N'));
  return [...byCommand].map(([command, runs]) => ({
    times: runs.map(({ at }) => at),
    mayBePoll: !command.startsWith('lab fault '),
  }));
}
