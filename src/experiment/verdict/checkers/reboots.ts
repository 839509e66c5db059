import type { Violation } from '../../history/violation.ts';

/** Boot IDs by guest name. A boot ID changes on every boot (random(4)). */
export type BootIds = ReadonlyMap<string, string>;

/**
 * Checks that the fenced guests, and no others, rebooted during a fence test. Both the cluster and the fence device
 * can report success for a node that was never fenced.
 */
export const checkReboots = (before: BootIds, after: BootIds, fencedGuests: readonly string[]): readonly Violation[] =>
  [...before].flatMap(([node, bootId]) => {
    const hasRebooted = after.get(node) !== bootId;
    if (hasRebooted === fencedGuests.includes(node)) return [];
    const detail = `the boot ID shows that ${node} ${hasRebooted ? 'rebooted unexpectedly' : 'never rebooted'}`;
    return { type: 'fencing', node, detail };
  });
