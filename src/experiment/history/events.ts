import type { ClusterView } from '../../drivers/clusters/view.ts';
import { type AgentActionLogEntry, type LoggedResult, parseLoggedResults } from './actions.ts';
import type { ReportLogEntry } from './log-entry.ts';
import { findAgentErrorLines } from './error-lines.ts';
import { elideMiddle } from '../../model/excerpt.ts';
import { escapeControlCharacters } from '../../util/text.ts';

/**
 * `running` means up but not in a cluster. `lost` means that the other nodes have lost contact and will fence it.
 * `off` means that a test has cut its power.
 */
type GuestState = 'running' | 'in the cluster' | 'off' | 'lost' | 'fenced' | 'booting';

type ResourceState = 'starting' | 'started' | 'promoting' | 'promoted' | 'demoting' | 'stopping' | 'stopped' | 'failed';

/** A state change of a guest, or of a resource on a guest. */
export interface ClusterEvent {
  readonly guest: string;
  /** Undefined if the event is about the guest itself. */
  readonly resource?: string;
  readonly state: GuestState | ResourceState;
  /** For the `failed` state: the operation, its result and any agent output. */
  readonly failure?: { readonly operation: string; readonly result: string; readonly output?: string };
}

/** Maps each transitional resource state (`ClusterEvent.state`) to the agent action in progress. */
const actionsByState: Readonly<Record<string, string>> = {
  starting: 'start',
  stopping: 'stop',
  promoting: 'promote',
  demoting: 'demote',
};

/** The cluster stack's parsers for journal lines. Both are undefined if there is no cluster. */
export interface JournalParsers {
  /** Parses a line of a guest's journal as a cluster event other than a failure. Undefined for unrelated lines. */
  readonly parseEvent?: (line: string, guest: string) => ClusterEvent | undefined;
  /** Parses a line of a guest's journal as part of an agent call. Returns undefined for unrelated lines. */
  readonly parseAction?: (line: string) => AgentActionLogEntry | undefined;
}

export interface TimedClusterEvent extends ClusterEvent {
  /** In milliseconds, on the same clock as the log entries. */
  readonly at: number;
}

/** A state change as one guest logged it. */
export type LoggedClusterEvent = Omit<TimedClusterEvent, 'failure'>;

/**
 * Builds events for the state of the guests and their resources at the start of a recording.
 * @param view - undefined if no guest responded
 */
export function buildInitialEvents(guests: readonly string[], view?: ClusterView): readonly ClusterEvent[] {
  const resources = [...(view?.runs ?? [])].flatMap(([resource, nodes]) =>
    nodes.map((guest): ClusterEvent => {
      const isPromoted = view?.promoted?.get(resource)?.includes(guest);
      return { guest, resource, state: isPromoted ? 'promoted' : 'started' };
    }),
  );
  const getState = (guest: string) => (view?.online.includes(guest) ? 'in the cluster' : 'running');
  return [...guests.map((guest): ClusterEvent => ({ guest, state: getState(guest) })), ...resources];
}

const isBoot = (text: string) => /^systemd-journald\[\d+\]: Journal started/.test(text);

/** Creates a filter for the lines that `parseClusterEvents` needs. Results are cached because logs grow long. */
export function createEventLineFilter({ parseEvent, parseAction }: JournalParsers): (entry: ReportLogEntry) => boolean {
  const cache = new WeakMap<ReportLogEntry, boolean>();
  return (entry) => {
    const { text, from } = entry;
    if (!cache.has(entry))
      cache.set(entry, isBoot(text) || (parseEvent?.(text, from) ?? parseAction?.(text)) !== undefined);
    return cache.get(entry) === true;
  };
}

function toFailureEvent({ node, action: { resource, action, result = '', output } }: LoggedResult): ClusterEvent {
  const failure = {
    operation: action,
    result: escapeControlCharacters(result),
    ...(output && { output: escapeControlCharacters(output) }),
  };
  return { guest: node, resource, state: 'failed', failure };
}

/** Creates a parser for the lines of a log. One line does not always show whether an action has failed. */
function createEventParser(
  log: readonly ReportLogEntry[],
  { parseEvent, parseAction }: JournalParsers,
): (line: ReportLogEntry) => ClusterEvent | undefined {
  const failed = parseLoggedResults(log, parseAction).filter(({ action }) => action.isFailure);
  const failures = new Map(failed.map((result) => [result.line, toFailureEvent(result)]));
  return (line) => failures.get(line) ?? parseEvent?.(line.text, line.from);
}

/** Returns every state change that the guests logged. Unlike `parseClusterEvents`, this does not reconcile them. */
export function listLoggedEvents(
  log: readonly ReportLogEntry[],
  parsers: JournalParsers,
): readonly LoggedClusterEvent[] {
  const parseLine = createEventParser(log, parsers);
  return log.flatMap((line) => {
    const event = parseLine(line);
    return event ? { at: line.at, guest: event.guest, resource: event.resource, state: event.state } : [];
  });
}

/** A start, stop, promote or demote action. */
export interface LoggedAction {
  readonly action: string;
  readonly guest: string;
  readonly resource: string;
  readonly from: number;
  /** Undefined if the log has no result. */
  readonly to?: number;
}

/** Pairs each action that the cluster began with its result. */
export const listLoggedActions = (events: readonly LoggedClusterEvent[]): readonly LoggedAction[] =>
  events.flatMap(({ at, guest, resource = '', state }, n) => {
    const action = actionsByState[state];
    if (action === undefined) return [];
    const result = events.slice(n + 1).find((event) => event.guest === guest && event.resource === resource);
    return { action, guest, resource, from: at, to: result?.at };
  });

/** A guest cannot log its own power loss, and its peers notice it only seconds later. */
function parsePowerFault(command: string): ClusterEvent | undefined {
  const [, guest] = /^lab fault power (\S+)/.exec(command) ?? [];
  return guest === undefined ? undefined : { guest, state: 'off' };
}

/** Nodes detect a network partition within this long of each other. */
const partitionWindowMs = 2000;

/**
 * Extracts guest and resource state changes from a log. A change logged by several guests is returned only once.
 * @param log - sorted by time
 * @param initialEvents - the result of `buildInitialEvents`
 */
export function parseClusterEvents(
  log: readonly ReportLogEntry[],
  initialEvents: readonly ClusterEvent[],
  parsers: JournalParsers,
): readonly TimedClusterEvent[] {
  const getKey = ({ guest, resource }: ClusterEvent) => (resource === undefined ? guest : `${resource} ${guest}`);
  const states = new Map(initialEvents.map((event) => [getKey(event), event.state]));
  const events: TimedClusterEvent[] = [];
  const add = (at: number, event: ClusterEvent) => {
    if (!event.failure && (states.get(getKey(event)) ?? 'stopped') === event.state) return;
    states.set(getKey(event), event.state);
    events.push({ at, ...event });
  };
  const parseLine = createEventParser(log, parsers);
  const reported = log.flatMap((line) => {
    const { at, from, text } = line;
    const bootEvent = isBoot(text) ? ({ guest: from, state: 'booting' } as const) : undefined;
    const event = states.has(from) ? (bootEvent ?? parseLine(line)) : parsePowerFault(text);
    return event && states.has(event.guest) ? [{ at, from, event }] : [];
  });
  const fenceEvents = reported.filter(({ event }) => event.state === 'fenced');
  const lostEvents = reported.filter(({ event }) => event.state === 'lost');
  /** Counts the guests that report `guest` as lost at around the given time. */
  const countLossReporters = (guest: string, at: number) => {
    const concurrent = lostEvents.filter(
      (other) => other.event.guest === guest && Math.abs(other.at - at) < partitionWindowMs,
    );
    return new Set(concurrent.map(({ from }) => from)).size;
  };
  for (const { at, from, event } of reported) {
    const reporterState = states.get(from);
    const guestState = states.get(event.guest);
    // The guest may log for a moment after the fault's command has started.
    if (reporterState === 'off' && event.state !== 'booting') continue;
    // A guest outside the cluster is always shown as running.
    if (event.state === 'booting' && guestState === 'running') continue;
    // A resumed guest wrongly reports all its peers as lost, and a guest that has left the cluster is not lost.
    if (event.state === 'lost' && (reporterState !== 'in the cluster' || guestState !== 'in the cluster')) continue;
    // In a partition, each side reports the other as lost. Disregard the guest that is fenced next.
    const fencedNext = event.state === 'lost' ? fenceEvents.find((other) => other.at >= at)?.event.guest : undefined;
    if (fencedNext === from) continue;
    // Until a guest is fenced, disregard the minority side.
    if (event.state === 'lost' && !fencedNext && countLossReporters(from, at) > countLossReporters(event.guest, at))
      continue;
    // After a partition, the guest that fences the others is in the cluster.
    if (event.state === 'fenced' && reporterState === 'lost' && from !== event.guest)
      add(at, { guest: from, state: 'in the cluster' });
    // A guest may boot before Pacemaker reports it as fenced.
    if (event.state === 'fenced' && guestState === 'booting') continue;
    add(at, event);
    // A power loss stops all of the guest's resources.
    if (['off', 'fenced', 'booting'].includes(event.state))
      for (const [resource, guest] of [...states.keys()].map((key) => key.split(' ')))
        if (guest === event.guest) add(at, { guest, resource, state: 'stopped' });
  }
  return events;
}

/** The maximum number of characters that a verdict quotes from one line. */
const maxQuoteLength = 400;

/**
 * Describes an event on one line, for example `molly: lost`, `db on molly: promoted` or
 * `db on molly: start failed: error; the agent printed "cannot create /run/db/pid"`.
 */
export function describeClusterEvent({ guest, resource, state, failure }: ClusterEvent): string {
  const subject = resource === undefined ? guest : `${resource} on ${guest}`;
  if (!failure) return `${subject}: ${state}`;
  const { operation, result, output = '' } = failure;
  return `${subject}: ${operation} failed: ${result}${describeAgentOutput(output, result)}`;
}

/** Returns the suffix `; the agent printed "…"` for a failure message, or '' if there is no relevant output. */
export function describeAgentOutput(output: string, result?: string): string {
  const quotes = findAgentErrorLines(output, result).map((line) => `"${elideMiddle(line, maxQuoteLength)}"`);
  return quotes.length === 0 ? '' : `; the agent printed ${quotes.join(' and ')}`;
}
