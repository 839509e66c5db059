/**
 * Finds a short series that still fails, by leaving out ever smaller parts (Zeller and Hildebrandt,
 * "Simplifying and Isolating Failure-Inducing Input", 2002).
 * No single item of the result can be left out, except for the last one, at which the failure shows.
 * @param series fails at its last item
 * @param failsAfter tries a series, and tells after how many items it has failed. Undefined if it has passed
 */
export async function shortened<T>(
  series: readonly T[],
  failsAfter: (tried: readonly T[]) => Promise<number | undefined>,
): Promise<readonly T[]> {
  const passed = new Set<string>();
  let shortest = series;

  /** @returns whether the series without these items still fails */
  async function leaveOut(from: number, to: number): Promise<boolean> {
    const tried = [...shortest.slice(0, from), ...shortest.slice(Math.min(to, shortest.length - 1))];
    const key = JSON.stringify(tried);
    if (passed.has(key)) return false;
    const count = await failsAfter(tried);
    if (count === undefined) passed.add(key);
    else shortest = tried.slice(0, count);
    return count !== undefined;
  }

  for (let size = series.length - 1; size > 0;) {
    const before = shortest.length;
    for (let from = 0; from < shortest.length - 1;) if (!(await leaveOut(from, from + size))) from += size;
    if (size > 1) size = Math.max(1, Math.min(Math.ceil(size / 2), shortest.length - 1));
    else if (shortest.length === before) break;
  }
  return shortest;
}
