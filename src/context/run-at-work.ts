import type { Unfinished } from '../engine/journal.ts';
import type { Context } from './context.ts';

/** A run that holds the lock of the lab. */
export interface RunAtWork extends Partial<Unfinished> {
  /** The text in the lock file: `root@ayanami, pid 4711, since 2026-12-20T19:13:49.664Z`. */
  readonly who: string;
}

/** @returns undefined if no run holds the lock of the lab */
export async function runAtWork(context: Context): Promise<RunAtWork | undefined> {
  const { lab, sandbox, silent, hosts, journal, lock } = context;
  const host = lab.hosts.find(({ name }) => !silent.has(name)) ?? lab.firstHost;
  const who = await hosts.lockHolder(sandbox ? sandbox.machine.name : host.name, lock);
  if (who === undefined) return undefined;
  const lastRun = await journal.unfinished();
  // The journal is on this machine. Its last run is an older one if the lock's holder runs on another machine, or is still planning.
  const isHolder = lastRun !== undefined && lastRun.at > (who.split('since ')[1] ?? '');
  return isHolder ? { who, ...lastRun } : { who };
}

/** For example: `lab up is at work since 19:13, now at 6.boot-molly`. */
export function showRunAtWork({ who, command, at, ids = [] }: RunAtWork): string {
  if (command === undefined || at === undefined) return `another run is at work: ${who}`;
  const since = new Date(at).toTimeString().slice(0, 5);
  return `${command} is at work since ${since}${ids.length > 0 ? `, now at ${ids.join(', ')}` : ''}`;
}
