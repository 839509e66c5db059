import type { Host, HostName, HostPool } from '../../model/host.ts';

/** Applies `wrap` to each host. All other methods of `hosts` are unchanged. */
export function wrapHosts<T extends HostPool>(hosts: T, wrap: (host: Host) => Host): T {
  const wrapped = new Map<HostName, Host>();
  const host = (name: HostName) => {
    const found = wrapped.get(name) ?? wrap(hosts.host(name));
    wrapped.set(name, found);
    return found;
  };
  return new Proxy(hosts, {
    get(target, key) {
      const value: unknown = key === 'host' ? host : Reflect.get(target, key, target);
      return typeof value === 'function' ? (value.bind(target) as unknown) : value;
    },
  });
}
