import type { ReportLogEntry } from './log-entry.ts';

/** A journal entry about an agent call. The agent writes `log` as it runs; the cluster logs `output` afterwards. */
export type AgentActionLogEntry = { readonly resource: string } & (
  | { readonly is: 'begin'; readonly action: string }
  | { readonly is: 'log' | 'output'; readonly text: string }
  | {
      readonly is: 'end';
      /** Where the agent ran. For a remote node, another guest logs the result. */
      readonly node: string;
      readonly action: string;
      /** Undefined if `result` does not correspond to an exit code, as with a timeout. */
      readonly code?: number;
      readonly result: string;
      /** False if that depends on what the cluster expected, in which case a `ResultMismatch` may follow. */
      readonly isFailure: boolean;
    }
  | ResultMismatch
);

/** The cluster's report that a result was not the expected one. Any guest may log it. */
interface ResultMismatch {
  readonly is: 'mismatch';
  readonly resource: string;
  readonly node: string;
  readonly action: string;
  /** The exit codes that the agent may have returned. */
  readonly codes: readonly number[];
  readonly result: string;
}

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

/** An agent invocation, with the line that ended it. */
export interface LoggedResult {
  readonly line: ReportLogEntry;
  /** Where the agent ran. */
  readonly node: string;
  readonly action: AgentAction;
}

/** Undefined if the cluster stack has no agents. */
type ActionLineParser = ((line: string) => AgentActionLogEntry | undefined) | undefined;

/**
 * Extracts the agent invocations from a log, sorted by end time. Their output may contain secrets.
 * @param log - sorted by time
 */
export const parseAgentActions = (
  log: readonly ReportLogEntry[],
  parseLine: ActionLineParser,
): readonly AgentAction[] => parseLoggedResults(log, parseLine).map(({ action }) => action);

/**
 * Like `parseAgentActions`, but keeps each result's line. This alone decides which actions in a log have failed.
 * @param log - sorted by time
 */
export function parseLoggedResults(
  log: readonly ReportLogEntry[],
  parseLine: ActionLineParser,
): readonly LoggedResult[] {
  const results: LoggedResult[] = [];
  const mismatches: (readonly [ReportLogEntry, ResultMismatch])[] = [];
  const states = new Map<string, ResourceCallState>();
  for (const line of log) {
    const { at, from: guest, text } = line;
    const step = parseLine?.(text);
    if (!step) continue;
    const key = `${step.resource} ${guest}`;
    const calls: ResourceCallState = states.get(key) ?? { startTimes: new Map(), logged: [] };
    states.set(key, calls);
    if (step.is === 'mismatch') mismatches.push([line, step]);
    if (step.is === 'begin') calls.startTimes.set(step.action, at);
    if (step.is === 'log') calls.logged.push({ at, text: step.text });
    if (step.is === 'output' && calls.last) calls.last.output = `${calls.last.output}\n${step.text}`.trim();
    if (step.is !== 'end') continue;

    const { resource, node, action, code, result, isFailure } = step;
    const startedAt = calls.startTimes.get(action);
    const logged = calls.logged.filter((entry) => entry.at >= (startedAt ?? at - monitorOutputWindowMs));
    const output = logged.map((entry) => entry.text).join('\n');
    const ms = startedAt === undefined ? undefined : at - startedAt;
    const ended = { at: startedAt ?? at, ms, guest, resource, action, code, result, isFailure, output };
    results.push({ line, node, action: ended });
    calls.startTimes.delete(action);
    calls.logged = [];
    calls.last = ended;
  }
  return mismatches.reduce<readonly LoggedResult[]>((all, [line, step]) => applyMismatch(all, line, step), results);
}

/** How far apart a result and its mismatch may be logged. Either may come first, as each guest has its own clock. */
const mismatchWindowMs = 5000;

/** Marks the result that a mismatch is about as a failure. If the log lacks that result, adds it. */
function applyMismatch(
  results: readonly LoggedResult[],
  line: ReportLogEntry,
  { resource, node, action, codes, result }: ResultMismatch,
): readonly LoggedResult[] {
  const getDistanceMs = (other: LoggedResult) => Math.abs(other.line.at - line.at);
  const isSameResult = (other: AgentAction) =>
    other.resource === resource && other.action === action && codes.some((code) => code === other.code);
  const [nearest] = results
    .filter((other) => other.node === node && isSameResult(other.action) && getDistanceMs(other) < mismatchWindowMs)
    .toSorted((a, b) => getDistanceMs(a) - getDistanceMs(b));
  if (!nearest) {
    const added = { at: line.at, guest: node, resource, action, result, isFailure: true, output: '' };
    return [...results, { line, node, action: added }].toSorted((a, b) => a.line.at - b.line.at);
  }
  // Only the node's own line has the exit reason.
  const detailed = nearest.action.result?.startsWith(result) ? nearest.action.result : result;
  const failed = { ...nearest, action: { ...nearest.action, result: detailed, isFailure: true } };
  return results.with(results.indexOf(nearest), failed);
}
