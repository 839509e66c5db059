import type { ClusterService } from '../clusters/services.ts';
import type { ServiceEndpoint } from '../observer/endpoints.ts';
import type { CheckRun } from './check-run.ts';

/**
 * Returns the `ADDRESS:PORT` pairs at which `lab` measures a service's downtime. Empty if clients measure it, or if
 * the service has no virtual IP: only a client could then tell which guest to ask.
 */
export function listProbeTargets({ options, tested }: CheckRun, service: ClusterService): readonly string[] {
  if (options.clients) return [];
  const { endpoints, expectations } = tested.observer;
  // A virtual IP for a replica is meant to be down while there is no replica.
  const isMainAddress = ({ resources: [server, virtualIp] }: ServiceEndpoint) =>
    virtualIp === undefined || expectations.some((item) => item.id === virtualIp && item.with === server);
  return endpoints
    .filter(({ resources }) => service.resources.some(({ id }) => id === resources.at(-1)))
    .filter(isMainAddress)
    .flatMap(({ address, openPort }) => (address && openPort ? `${address}:${openPort}` : []));
}
