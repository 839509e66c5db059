import type { ReportLogEntry } from './log-entry.ts';

/** A journal entry about an agent call. The agent writes `log` as it runs; the cluster logs `output` afterwards. */
export type AgentActionLogEntry = { readonly resource: string } & (
  | { readonly is: 'begin'; readonly action: string }
  | { readonly is: 'log' | 'output'; readonly text: string }
  | {
      readonly is: 'end';
      readonly action: string;
      /** Undefined if `result` does not correspond to an exit code, as with a timeout. */
      readonly code?: number;
      readonly result: string;
      readonly isFailure: boolean;
    }
);

/** One invocation of a resource agent. */
export interface AgentAction {
  /** The start time, or the end time if `ms` is undefined. */
  readonly at: number;
  /** The duration. Undefined if the cluster did not log the start, as with a recurring monitor. */
  readonly ms?: number;
  readonly guest: string;
  readonly resource: string;
  /** `start`, `probe`, `monitor` … */
  readonly action: string;
  /** The exit code. Undefined if the agent timed out or `result` does not map to an exit code. */
  readonly code?: number;
  /** The result as logged by the cluster: `error (no such file)`. Undefined if lab invoked the agent directly. */
  readonly result?: string;
  /** Whether the exit code was unexpected. */
  readonly isFailure: boolean;
  /** What the agent printed. */
  readonly output: string;
  /** The lines of `output` most likely to explain the failure. Added by `buildReportData`. */
  readonly telling?: readonly string[];
}

/**
 * The cluster does not log the start of a recurring monitor, so anything the agent logged within this window before
 * the result counts as its output.
 */
const monitorOutputWindowMs = 2000;

/** The parser state for one resource on one guest. */
interface ResourceCallState {
  /** The start time of each action in progress. */
  readonly startTimes: Map<string, number>;
  /** What the agent has logged since its last action ended. */
  logged: { at: number; text: string }[];
  last?: { output: string };
}

/**
 * Extracts the agent invocations from a log, sorted by end time. Their output may contain secrets.
 * @param log - sorted by time
 * @param parseLine - undefined if the cluster stack has no agents
 */
export function parseAgentActions(
  log: readonly ReportLogEntry[],
  parseLine: ((line: string) => AgentActionLogEntry | undefined) | undefined,
): readonly AgentAction[] {
  const actions: AgentAction[] = [];
  const states = new Map<string, ResourceCallState>();
  for (const { at, from: guest, text } of log) {
    const step = parseLine?.(text);
    if (!step) continue;
    const key = `${step.resource} ${guest}`;
    const calls: ResourceCallState = states.get(key) ?? { startTimes: new Map(), logged: [] };
    states.set(key, calls);
    if (step.is === 'begin') calls.startTimes.set(step.action, at);
    if (step.is === 'log') calls.logged.push({ at, text: step.text });
    if (step.is === 'output' && calls.last) calls.last.output = `${calls.last.output}\n${step.text}`.trim();
    if (step.is !== 'end') continue;

    const { resource, action, code, result, isFailure } = step;
    const startedAt = calls.startTimes.get(action);
    const logged = calls.logged.filter((line) => line.at >= (startedAt ?? at - monitorOutputWindowMs));
    const output = logged.map((line) => line.text).join('\n');
    const ms = startedAt === undefined ? undefined : at - startedAt;
    const ended = { at: startedAt ?? at, ms, guest, resource, action, code, result, isFailure, output };
    actions.push(ended);
    calls.startTimes.delete(action);
    calls.logged = [];
    calls.last = ended;
  }
  return actions;
}
