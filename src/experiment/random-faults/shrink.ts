/**
 * Shrinks a failing sequence by removing ever smaller chunks (delta debugging: Zeller and Hildebrandt, "Simplifying
 * and Isolating Failure-Inducing Input", 2002). The last item, which exposes the failure, is always kept; removing
 * any other single item from the result makes it pass.
 * @param sequence - must fail at its last item
 * @param failsAfter - runs a candidate and returns the number of items it took to fail, or undefined if it passed
 */
export async function shrinkFailingSequence<T>(
  sequence: readonly T[],
  failsAfter: (candidate: readonly T[]) => Promise<number | undefined>,
): Promise<readonly T[]> {
  const passed = new Set<string>();
  let shortest = sequence;

  /** Returns whether the sequence still fails without these items, and keeps the shorter version if so. */
  async function tryWithout(from: number, to: number): Promise<boolean> {
    const candidate = [...shortest.slice(0, from), ...shortest.slice(Math.min(to, shortest.length - 1))];
    const key = JSON.stringify(candidate);
    if (passed.has(key)) return false;
    const count = await failsAfter(candidate);
    if (count === undefined) passed.add(key);
    else shortest = candidate.slice(0, count);
    return count !== undefined;
  }

  let size = sequence.length - 1;
  while (size > 0) {
    const before = shortest.length;
    let from = 0;
    while (from < shortest.length - 1) {
      const stillFails = await tryWithout(from, from + size);
      if (!stillFails) from += size;
    }
    if (size > 1) size = Math.max(1, Math.min(Math.ceil(size / 2), shortest.length - 1));
    else if (shortest.length === before) break;
  }
  return shortest;
}
