import type { ClusterView } from '../../drivers/clusters/view.ts';
import { shiftVerdict, type TimedVerdict } from './timed-verdict.ts';
import { parseAgentActions, type AgentAction } from '../history/actions.ts';
import type { ReportLogEntry } from '../history/log-entry.ts';
import { buildInitialEvents, parseClusterEvents, type JournalParsers } from '../history/events.ts';
import { type TimelineLane, buildTimelineLanes } from './lanes.ts';
import { findAgentErrorLines } from '../history/error-lines.ts';
import type { TimedRequest } from '../history/requests.ts';
import type { TimeSpan } from '../../util/time-span.ts';
import { escapeControlCharacters } from '../../util/text.ts';
import { elideMiddle } from '../../model/excerpt.ts';

/** A line of output and its arrival time, in epoch milliseconds. */
export interface TestOutputLine {
  readonly at: number;
  readonly text: string;
  /** Whether the line describes lab's repair work after a fault. */
  readonly isRepair?: true;
}

/** A client request as stored in the report (see experiment/clients/). */
export interface ClientRequestRecord extends TimedRequest {
  readonly is: 'write' | 'read';
  /** The service instance that responded. Empty if unknown. */
  readonly by: string;
  /** Set for an acknowledged write that is missing from the last read, only from earlier ones, or duplicated. */
  readonly wrong?: 'lost' | 'late' | 'twice';
}

/** An interval in which the clients observed a problem. */
export interface ClientIncident extends TimeSpan {
  readonly message: string;
}

/** The clients' requests and the problems they observed. */
export interface ClientActivity {
  readonly requests: readonly ClientRequestRecord[];
  readonly troubles: readonly ClientIncident[];
}

export type { AgentAction } from '../history/actions.ts';
export type { TimedVerdict } from './timed-verdict.ts';

/** Returns whether a verdict fails the run. */
export const isFailingVerdict = (verdict: TimedVerdict['verdict']): boolean =>
  verdict === 'failed' || verdict === 'unknown';

/**
 * The contents of a test's `data.json`, from which the report is rendered. Unless stated otherwise, times are in
 * milliseconds since the test started.
 */
export interface ReportData {
  readonly name: string;
  /** Undefined if the outcome is not known to lab. */
  readonly passed?: boolean;
  /** Whether the recording is still in progress, in which case the page reloads automatically. */
  readonly isLive?: true;
  /** One message per violation. */
  readonly wrong: readonly string[];
  /** The command that reruns the test. Empty if unknown. */
  readonly command: string;
  /** The start time, in ISO 8601 format: 2026-12-22T11:53:34.000Z. */
  readonly began: string;
  readonly ms: number;
  /** The length of the time axis if it exceeds `ms`, because the worker clusters' timelines follow the main one. */
  readonly timelineMs?: number;
  readonly seed?: number;
  /** The versions of lab and the guest software. */
  readonly versions: readonly string[];
  /** The settings in lab.yaml. Empty if the lab has no such file. */
  readonly labFile: string;
  readonly guests: readonly string[];
  /** Fence devices are included only if they failed, since they would otherwise crowd out the user's resources. */
  readonly lanes: readonly TimelineLane[];
  /** Agent actions run by the cluster or by lab, sorted by time. Successful fence device actions are omitted. */
  readonly actions: readonly AgentAction[];
  readonly judged: readonly TimedVerdict[];
  /** What a reader of the verdicts should know, such as what was not tested. */
  readonly notes?: readonly string[];
  /** The test's activity: its output and the commands it ran. */
  readonly did: readonly ReportLogEntry[];
  readonly clients?: ClientActivity;
  /** All journals, merged chronologically with `did` and the verdicts in `judged`. */
  readonly log: readonly ReportLogEntry[];
}

/** What a scenario adds to its report. Times are in epoch milliseconds. */
export interface ReportContents {
  /** The agent actions that lab invoked directly. */
  readonly actions: AgentAction[];
  readonly judged: TimedVerdict[];
  /** The remarks below the verdicts. */
  readonly notes: string[];
  /** The worker clusters' recordings. */
  readonly workers: ReportData[];
}

/** The experiment runner's contribution to a report. */
export interface ExperimentReportInput
  extends Pick<ReportData, 'passed' | 'isLive' | 'seed' | 'clients'>, Partial<ReportContents> {
  readonly command?: string;
  readonly failures: readonly string[];
  /** What the scenario did or printed. */
  readonly output: readonly TestOutputLine[];
}

/** The recorder's contribution to a report. */
interface RecordedData extends Pick<ReportData, 'name' | 'guests' | 'versions' | 'labFile' | 'ms'> {
  /** The start time, in epoch milliseconds. */
  readonly began: number;
  /** The cluster state at the start of the test. Undefined if no guest responded. */
  readonly initialView?: ClusterView;
  /** The commands that the test ran. */
  readonly calls: readonly ReportLogEntry[];
  readonly journals: readonly ReportLogEntry[];
}

/** Combines the runner's and the recorder's data into the contents of `data.json`. */
export function buildReportData(
  { output, command = '', failures, actions = [], judged = [], notes, ...outcome }: ExperimentReportInput,
  { began, initialView, calls, journals, ...recorded }: RecordedData,
  reader: JournalParsers,
): ReportData {
  const { guests } = recorded;
  const toRelativeMs = (at: number) => Math.round(at - began);
  const toReportEntry = (entry: ReportLogEntry): ReportLogEntry => ({
    ...entry,
    at: toRelativeMs(entry.at),
    text: escapeControlCharacters(entry.text),
  });
  const printed = output.map(({ at, text, isRepair }) => ({ at, from: 'test', text, isAside: isRepair }));
  const activity = markHousekeepingEntries(sortByTime([...calls, ...printed]), guests);
  const verdicts = judged
    .filter(({ worker }) => worker === undefined)
    .map(({ to, verdict, message }) => ({ at: to, from: 'lab', text: `${verdict}: ${message}` }));
  const log = sortByTime([...activity, ...verdicts, ...journals]).map(toReportEntry);
  // The guests may log their last lines after the test has ended.
  const ms = Math.max(recorded.ms, log.at(-1)?.at ?? 0);

  const initialEvents = buildInitialEvents(guests, initialView);
  const events = [
    ...initialEvents.map((event) => ({ at: 0, ...event })),
    ...parseClusterEvents(log, initialEvents, reader),
  ];
  const isFenceDevice = (resource = '') => initialView?.fenceDevices?.includes(resource) ?? false;
  const hasFailed = ({ spans }: TimelineLane) => spans.some(({ state }) => state === 'failed');
  const allActions = sortByTime([...actions, ...parseAgentActions(sortByTime(journals), reader.parseAction)]);
  return {
    ...outcome,
    notes: notes?.map(escapeControlCharacters),
    ...recorded,
    command,
    wrong: failures.map(escapeControlCharacters),
    ms,
    began: new Date(began).toISOString(),
    lanes: buildTimelineLanes(guests, events, ms).filter((lane) => !isFenceDevice(lane.resource) || hasFailed(lane)),
    actions: allActions
      .filter(({ resource, isFailure }) => !isFenceDevice(resource) || isFailure)
      .map((action) => ({ ...sanitizeAction(action), at: toRelativeMs(action.at) })),
    judged: judged.map((scenario) => ({
      ...shiftVerdict(scenario, -began),
      message: escapeControlCharacters(scenario.message),
    })),
    did: activity.map(toReportEntry),
    log,
  };
}

const sortByTime = <T extends { readonly at: number }>(items: readonly T[]) => items.toSorted((a, b) => a.at - b.at);

/** The number of output characters kept per action. A report can contain hundreds of actions. */
const maxOutputLength = 4000;

function sanitizeAction(action: AgentAction): AgentAction {
  const { ms, isFailure } = action;
  const result = action.result && escapeControlCharacters(action.result);
  const output = elideMiddle(escapeControlCharacters(action.output).trim(), maxOutputLength, '\n…\n');
  const telling = isFailure ? findAgentErrorLines(output, result) : undefined;
  return { ...action, ms: ms && Math.round(ms), result, output, telling };
}

/** Renders the log as plain text, one entry per line: `  12.345 s  molly  corosync[250]: …`. */
export function renderTimelineLog({ began, log }: Pick<ReportData, 'began' | 'log'>): string {
  const width = log.reduce((widest, { from }) => Math.max(widest, from.length), 0);
  const lines = log.map(({ at, from, text }) => {
    const prefix = `${(at / 1000).toFixed(3).padStart(9)} s  ${from.padEnd(width)}  `;
    return `${prefix}${text.replaceAll('\n', `\n${' '.repeat(prefix.length)}`)}\n`;
  });
  return `Test started at ${began}.\n${lines.join('')}`;
}

/** Matches the commands that a test uses to repair or wait for the cluster. */
const repairPattern = /^lab (up|wait|fault end)\b/;
/** Matches lab's progress messages, its output on injecting or clearing a fault, and the hints after `lab up`. */
const progressPattern =
  /^(lab: .* \(\d+ (s|min)\b|.*, until \d\d:\d\d:\d\d$|cleared: |Log in: |Show status: |Fence a guest: )/;
/** Matches the summary line that follows the steps of `lab up`. */
const summaryPattern = /\d+ up to date\b/;

/**
 * Sets `isAside` on lab's repair commands and progress output, so that the report can emphasise the test itself.
 * @param activity - the test's commands and output, sorted by time
 */
export function markHousekeepingEntries(
  activity: readonly ReportLogEntry[],
  guests: readonly string[],
): readonly ReportLogEntry[] {
  const housekeeping = new Set<ReportLogEntry>();
  /** The output since `lab up` started. If no summary follows, the command failed and its output is relevant. */
  let upOutput: ReportLogEntry[] | undefined;
  let isInHint = false;
  for (const entry of activity) {
    // A hint's continuation lines are indented.
    isInHint = entry.text.startsWith(isInHint ? ' ' : 'Expected effect: ');
    // `lab wait RESOURCE` prints the name of a guest.
    const isLabOutput = isInHint || guests.includes(entry.text) || progressPattern.test(entry.text);
    if (isLabOutput || repairPattern.test(entry.text)) housekeeping.add(entry);
    if (entry.from === 'lab') upOutput = /^lab up\b/.test(entry.text) ? [] : undefined;
    else upOutput?.push(entry);
    if (!upOutput || !summaryPattern.test(entry.text)) continue;
    if (!entry.text.includes('failed')) for (const line of upOutput) housekeeping.add(line);
    upOutput = undefined;
  }
  return activity.map((entry) => (housekeeping.has(entry) ? { ...entry, isAside: true } : entry));
}
