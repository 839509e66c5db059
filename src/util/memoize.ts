/**
 * Memoises a pure function of one string. Callers must not mutate the result.
 * @param capacity - how many results to keep. The oldest is dropped first
 */
export function memoize<T>(compute: (text: string) => T, capacity = Infinity): (text: string) => T {
  const results = new Map<string, T>();
  return (text) => {
    const result = results.getOrInsertComputed(text, compute);
    for (const oldest of results.keys().take(Math.max(0, results.size - capacity))) results.delete(oldest);
    return result;
  };
}

/** A `capacity` for parsers of a program's output, which many steps ask for at the same moment. */
export const recentOutputCount = 4;
