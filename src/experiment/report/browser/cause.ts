import type { AgentAction } from '../../history/actions.ts';
import type { TimedVerdict, ReportData } from '../data.ts';
import type { ReportLogEntry } from '../../history/log-entry.ts';
import type { TimeRange } from './time-scale.ts';

/** A point in the report to scroll to and highlight, usually the cause of a failure. */
export interface ReportFocus {
  readonly at: number;
  /** The surrounding time range to display. */
  readonly range: TimeRange;
  readonly action?: AgentAction;
  readonly judged?: TimedVerdict;
  /** The related log lines. */
  readonly lines: readonly ReportLogEntry[];
}

/** How much time to show around a cause. `before` is long enough for a guest to be fenced and reboot. */
const contextMs = { before: 45_000, after: 15_000 };

/** Locates a test's first failure. Returns undefined if the test did not fail. */
export function locateFirstFailure(data: ReportData): ReportFocus | undefined {
  const judged = data.judged.find(({ verdict }) => verdict === 'failed' || verdict === 'unknown');
  if (judged) return locateVerdict(data, judged);
  if (data.wrong.length === 0 || data.isLive) return undefined;
  const found = locateCause(data, { from: 0, to: data.ms }, data.wrong.join('\n'));
  const length = contextMs.before + contextMs.after;
  const from = Math.max(0, Math.min(found.at - contextMs.before, data.ms - length));
  return { ...found, range: { from, to: Math.min(from + length, Math.max(data.ms, 1)) } };
}

/** Returns a scenario's time range, which starts just before its fault, and, if it did not pass, the likely cause. */
export function locateVerdict(data: ReportData, judged: TimedVerdict): ReportFocus {
  const margin = Math.max(100, (judged.to - judged.from) / 20);
  const { faultAt } = judged;
  const { from, to } =
    faultAt === undefined
      ? { from: judged.from - margin, to: judged.to + margin }
      : { from: faultAt - Math.min(margin, 500), to: judged.to };
  const range = { from: Math.max(0, from), to: Math.min(data.ms, to) };
  if (judged.verdict === 'passed') return { at: faultAt ?? judged.from, range, judged, lines: [] };
  return { ...locateCause(data, judged, judged.message), range, judged };
}

export const getActionEndTime = ({ at, ms = 0 }: AgentAction) => at + ms;

/**
 * Finds the likely cause within a time range. Prefers failures mentioned in the verdict, because a test may trigger
 * others on purpose, especially monitor failures.
 */
function locateCause(
  data: ReportData,
  { from, to, failedAt }: TimeRange & Pick<TimedVerdict, 'failedAt'>,
  verdict: string,
): Omit<ReportFocus, 'range'> {
  const isWithin = (at: number) => at >= from && at <= to;
  const failed = data.actions.filter((action) => action.isFailure && isWithin(action.at));
  const named = failed.find((candidate) =>
    verdict.includes(`${candidate.resource} on ${candidate.guest}: ${candidate.action} failed`),
  );
  if (named) return locateAction(data, named);

  const trouble = data.clients?.troubles.find(
    (candidate) => isWithin(candidate.from) && verdict.includes(candidate.message),
  );
  const wrongWrites = data.clients?.requests.filter((candidate) => isWithin(candidate.to) && candidate.wrong) ?? [];
  // The verdict also puts lost and duplicate writes before late ones.
  const write = wrongWrites.find(({ wrong }) => wrong !== 'late') ?? wrongWrites[0];
  const clientFailureAt = write?.to ?? trouble?.from;
  const action = failed.find((candidate) => candidate.action !== 'monitor');
  if (action && action.at <= (clientFailureAt ?? to)) return locateAction(data, action);
  if (clientFailureAt !== undefined) return { at: clientFailureAt, lines: [] };
  if (failed[0]) return locateAction(data, failed[0]);
  if (failedAt !== undefined) return { at: failedAt, lines: [] };

  const matchesVerdict = ({ text }: ReportLogEntry) =>
    text.trim() !== '' && (verdict.includes(text.trim()) || text.endsWith(verdict));
  const lines = data.log.filter(({ at }) => isWithin(at));
  // A test's verdict is usually just its exit code, so fall back to its last command or line of output.
  const last = lines.findLast(matchesVerdict) ?? lines.findLast((line) => line.from === 'test');
  return { at: last?.at ?? to, lines: last ? [last] : [] };
}

/** The maximum delay between the cluster logging an action's result and logging its output. */
const logDelayMs = 100;

function locateAction({ log }: ReportData, action: AgentAction): Omit<ReportFocus, 'range'> {
  const { guest, result, telling = [] } = action;
  const at = getActionEndTime(action);
  const fragments = [...telling, ...(result === undefined ? [] : [`: ${result}`])];
  const near = log.filter(
    (line) => line.from === guest && line.at >= action.at - logDelayMs && line.at <= at + logDelayMs,
  );
  return { at, action, lines: near.filter(({ text }) => fragments.some((fragment) => text.includes(fragment))) };
}
