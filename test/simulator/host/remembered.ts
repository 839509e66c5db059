/**
 * Wraps a function whose result depends only on a text, so that it runs once for each text.
 * Callers must not change the result.
 */
export function remembered<T>(compute: (text: string) => T): (text: string) => T {
  const results = new Map<string, T>();
  return (text) => {
    if (!results.has(text)) results.set(text, compute(text));
    return results.get(text) as T;
  };
}
