import type { ClusterEvent } from '../../history/events.ts';

type State = ClusterEvent['state'];

const concatPatterns = (parts: readonly RegExp[], flags?: string) =>
  new RegExp(parts.map(({ source }) => source).join(''), flags);

/** Maps Pacemaker's journal lines to states. The named groups supply the event's fields. */
const eventPatterns: readonly (readonly [RegExp, State | Readonly<Record<string, State>>])[] = [
  // Every Pacemaker daemon logs a lost node, some a second before the others. The controller is the last to log
  // that a node has joined.
  [/pacemaker-.*: Node (?<guest>\S+) state is now lost/, 'lost'],
  [/controld.*: Node (?<guest>\S+) state is now member/, 'in the cluster'],
  [/^pacemakerd.*: Shutdown complete/, 'running'],
  [/fenced.*: Operation '(?:reboot|off)' targeting (?<guest>\S+) by .*: OK/i, 'fenced'],
  [
    concatPatterns([
      /controld.*: Requesting local execution of (?<word>start|stop|promote|demote) operation /,
      /for (?<resource>\S+) on (?<guest>\S+)/,
    ]),
    { start: 'starting', stop: 'stopping', promote: 'promoting', demote: 'demoting' },
  ],
  [
    concatPatterns(
      [
        /controld.*: Result of (?<word>start|stop|promote|demote) operation /,
        /for (?<resource>\S+) on (?<guest>[^\s:]+): (?:ok|OCF_DEGRADED|Service is active but)/,
      ],
      'i',
    ),
    { start: 'started', stop: 'stopped', promote: 'promoted', demote: 'started' },
  ],
  [/controld.*: Result of probe operation for (?<resource>\S+) on (?<guest>[^\s:]+): not running/i, 'stopped'],
];

/** Parses a journal line as a cluster event. Returns undefined for unrelated lines and for failures (actions.ts). */
export function parsePacemakerEvent(line: string, sourceGuest: string): ClusterEvent | undefined {
  for (const [pattern, states] of eventPatterns) {
    const match = pattern.exec(line);
    const { guest = sourceGuest, resource, word = '' } = match?.groups ?? {};
    const state = typeof states === 'string' ? states : states[word.toLowerCase()];
    if (match && state) return { guest, resource, state };
  }
  return undefined;
}
