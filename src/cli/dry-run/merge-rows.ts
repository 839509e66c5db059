import type { StepEvent } from '../../model/event.ts';
import { joinWithAnd } from '../../util/text.ts';
import type { DryRunPlan } from './plan.ts';
import { wrapWithPrefix, type PlanRow } from './rows.ts';

/** A step with the rows for its changes. */
export interface StepRows {
  readonly step: StepEvent;
  readonly rows: readonly PlanRow[];
}

/** Matches per-guest values other than the name: UUIDs, MAC addresses and IP addresses. */
const perGuestValuePattern =
  /\b[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}\b|\b[\da-f]{2}(?::[\da-f]{2}){5}\b|\b\d+(?:\.\d+){3}\b/g;

/** The largest group for which each guest's values are listed individually. */
const maxDetailedGuests = 3;

const joinRows = ({ rows }: StepRows) => rows.flatMap(({ lines }) => lines).join('\n');

/**
 * Returns a chapter's rows, merging steps that differ only by guest. A merged row's `on` may list several guests.
 */
export function mergeRepeatedRows(steps: readonly StepRows[], { guests }: DryRunPlan): readonly PlanRow[] {
  const names = guests.map(({ name }) => name);
  const longestFirst = names.toSorted((a, b) => b.length - a.length).map((name) => RegExp.escape(name));
  const anyGuest = new RegExp(`(?<![a-z\\d])(?:${longestFirst.join('|')})(?![a-z\\d])`, 'gi');
  const mask = (text: string) => text.replace(perGuestValuePattern, '\0').replace(anyGuest, '\0').replace(/\s+/g, ' ');
  const findGuest = ({ step }: StepRows) => (names.includes(step.host) ? step.host : step.title.match(anyGuest)?.[0]);
  // Rows that are always shown must match exactly.
  const getGroupKey = ({ step, rows }: StepRows) =>
    JSON.stringify([
      mask(step.title),
      rows.map((row) => [mask(row.on), row.isAlwaysShown ? row.lines : mask(row.lines.join(' '))]),
    ]);
  const groups = new Map<string, StepRows[]>();
  for (const entry of steps) {
    const key = findGuest(entry) === undefined ? entry.step.id : getGroupKey(entry);
    const group = [...(groups.get(key) ?? []), entry];
    // Move the group to its last step's position so that it follows all of its dependencies.
    groups.delete(key);
    groups.set(key, group);
  }

  return [...groups.values()].flatMap(([first, ...others]) => {
    if (!first || others.length === 0) return first?.rows ?? [];
    const all = [first, ...others];
    const runsInGuests = all.every((entry) => entry.rows.every(({ on }) => on === findGuest(entry)));
    if (runsInGuests && others.every((other) => joinRows(other) === joinRows(first))) {
      const everyGuest = all.length === 2 ? 'both' : 'each guest';
      const on = all.length === names.length ? everyGuest : all.map(findGuest).join(', ');
      return first.rows.map((row) => ({ ...row, on }));
    }
    // A "likewise" line would save nothing over repeating a single line.
    if (others.length === 1 && !joinRows(first).includes('\n')) return all.flatMap(({ rows }) => rows);
    const repeats =
      others.length < maxDetailedGuests
        ? others.map((other) => formatGuestValues(findGuest(other), other, first))
        : [`${joinWithAnd(others.map((other) => findGuest(other) ?? ''))}, each with its own values`];
    return [
      ...first.rows,
      ...repeats.map((repeat) => ({ on: '', lines: wrapWithPrefix('', `likewise for ${repeat}`) })),
    ];
  });
}

/** Formats a guest with the values that differ from the first step's: `frederick: 00:16:3e:00:cf:ff`. */
function formatGuestValues(guest: string | undefined, step: StepRows, first: StepRows): string {
  const values = (joinRows(step).match(perGuestValuePattern) ?? []).filter((value) => !joinRows(first).includes(value));
  return `${guest ?? ''}${values.length > 0 ? `: ${values.join(', ')}` : ''}`;
}
