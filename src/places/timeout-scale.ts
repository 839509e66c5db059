import { readLoadFactor } from '../facts/machine.ts';
import type { HostName, HostPool } from '../model/host.ts';

/** The update interval of /proc/loadavg. */
const loadIntervalMs = 5000;

/** Creates a `Place.timeoutScale` that follows a machine's load, but is at least `minimum`. */
export function createTimeoutScale(hosts: HostPool, machine: HostName, minimum: number): () => Promise<number> {
  let last = { load: 1, at: -Infinity };
  return async () => {
    if (performance.now() - last.at > loadIntervalMs)
      last = { load: await readLoadFactor(hosts.host(machine)), at: performance.now() };
    return Math.max(minimum, last.load);
  };
}
