import type { HistoryChecker } from '../../run/experiment.ts';

/** The guests' boot IDs before and after a fence test. A boot ID changes on every boot (random(4)). */
export interface FenceTestBootIds {
  /** Boot IDs before the fault, by guest name. */
  readonly bootsBefore: ReadonlyMap<string, string>;
  /** Boot IDs after recovery. Undefined if the guests did not rejoin, in which case the test has already failed. */
  readonly bootsAfter: ReadonlyMap<string, string> | undefined;
  /** The guests that should have lost power. */
  readonly fencedGuests: readonly string[];
}

/**
 * Creates a checker that verifies that the fenced guests, and no others, rebooted. Both the cluster and the fence
 * device can report success for a node that was never fenced.
 */
export const createFencedGuestsChecker =
  (boots: FenceTestBootIds): HistoryChecker =>
  () => {
    const { bootsBefore, bootsAfter, fencedGuests } = boots;
    if (!bootsAfter) return [];
    return [...bootsBefore].flatMap(([name, before]) => {
      const hasRebooted = bootsAfter.get(name) !== before;
      if (hasRebooted === fencedGuests.includes(name)) return [];
      return [`fencing: the boot ID shows that ${name} ${hasRebooted ? 'rebooted unexpectedly' : 'never rebooted'}`];
    });
  };
