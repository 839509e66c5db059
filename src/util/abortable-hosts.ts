import type { Host, HostName } from '../model/host.ts';

/**
 * Wraps a host lookup so that Ctrl-C aborts a verification: the call in progress throws, or else the next one.
 * Later calls succeed so that the verification can clean up.
 */
export function withAbortableHosts(
  host: (name: HostName) => Host,
  signal: AbortSignal | undefined,
): (name: HostName) => Host {
  let hasThrown = false;
  const throwOnce = () => {
    if (hasThrown || !signal?.aborted) return;
    hasThrown = true;
    throw signal.reason;
  };
  const get = (target: Host, key: string | symbol) => {
    const value: unknown = Reflect.get(target, key, target);
    if (typeof value !== 'function') return value;
    return (...args: unknown[]): unknown => {
      throwOnce();
      const result: unknown = value.apply(target, args);
      // A cancelled command aborts the verification by itself, and must still be able to report that it was lost.
      const afterCall = key === 'run' ? () => (hasThrown ||= signal?.aborted === true) : throwOnce;
      return result instanceof Promise ? result.finally(afterCall) : result;
    };
  };
  return (name) => new Proxy(host(name), { get });
}
