/** The results of `readCached`, by key. Undefined whenever the simulator may write files. */
let readCache: Map<string, unknown> | undefined;

/**
 * Runs `work` with caching enabled for `readCached`. `work` must not write any files.
 * @param cache - earlier results, valid only if no file has been written since
 */
export function withReadCache<T>(work: () => T, cache = new Map<string, unknown>()): T {
  const previous = readCache;
  readCache = cache;
  try {
    return work();
  } finally {
    readCache = previous;
  }
}

/** Calls `read`, at most once per key inside `withReadCache`. Callers must not mutate the result. */
export function readCached<T>(key: string, read: () => T): T {
  if (!readCache) return read();
  if (!readCache.has(key)) readCache.set(key, read());
  return readCache.get(key) as T;
}
