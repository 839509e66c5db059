import {
  type ClientConfig,
  type ClientOptions,
  getDefaultMaxDowntimeMs,
  resolveClientConfig,
} from '../clients/client-options.ts';
import type { ClusterUnderTest } from '../observer/cluster-under-test.ts';
import { getSlowestMonitorMs } from './rule.ts';
import type { TopLevelResource } from '../clusters/inspection.ts';
import type { ServiceEndpoint } from '../observer/endpoints.ts';
import type { ExperimentRunner } from './experiment.ts';
import type { RequestSource } from '../clients/request-source.ts';
import { pollIgnoringFailures } from '../../util/poll.ts';
import { startTcpProbe } from '../clients/tcp-probe.ts';
import type { FaultHistory } from '../history/fault-history.ts';
import type { RecordedRequests } from '../history/requests.ts';
import { canJudgeAvailability } from '../verdict/checkers/availability.ts';
import { isFaultActive } from '../history/samples.ts';

/* Connects the clients and the probe, which judge nothing, to the rules that decide when they have seen enough. */

/** How a command measures availability. */
export interface MeasurementOptions {
  readonly clients?: ClientConfig;
  /** The downtime limit for a service without clients. */
  readonly maxProbeDowntimeMs: number;
}

/**
 * Resolves the clients and the downtime limits.
 * @throws InvalidInputError
 */
export function resolveMeasurement(
  { context, resources }: ClusterUnderTest,
  options: ClientOptions,
  isEmulated: boolean,
): MeasurementOptions {
  // A crash goes unnoticed until the next monitor, and pcs sets an interval of 60 s for systemd units.
  const defaultLimitMs = getDefaultMaxDowntimeMs(isEmulated) + getSlowestMonitorMs(resources);
  return {
    clients: resolveClientConfig(context.lab, options, isEmulated),
    maxProbeDowntimeMs: options.maxDowntime ?? defaultLimitMs,
  };
}

/**
 * Returns the `ADDRESS:PORT` pairs at which the probe measures these resources. Empty if they have no virtual IP:
 * only a client could then tell which guest to ask.
 */
export function listProbeTargets({ observer }: ClusterUnderTest, resources: readonly TopLevelResource[]): string[] {
  const { endpoints, expectations } = observer;
  // A virtual IP for a replica is meant to be down while there is no replica.
  const isMainAddress = ({ resources: [server, virtualIp] }: ServiceEndpoint) =>
    virtualIp === undefined || expectations.some((item) => item.id === virtualIp && item.with === server);
  return endpoints
    .filter((endpoint) => resources.some(({ id }) => id === endpoint.resources.at(-1)))
    .filter(isMainAddress)
    .flatMap(({ address, openPort }) => (address && openPort ? `${address}:${openPort}` : []));
}

/**
 * Starts the user's clients or, if there are none, the probe.
 * @returns undefined if neither can measure these resources
 * @throws FirstRequestFailedError, LabError
 */
export async function startMeasurement(
  tested: ClusterUnderTest,
  runner: ExperimentRunner,
  { clients, maxProbeDowntimeMs }: MeasurementOptions,
  resources: readonly TopLevelResource[],
): Promise<RequestSource | undefined> {
  if (clients) {
    // A server that has just started may not be ready.
    const start = () => runner.startClients(clients);
    return withCpuPressure(runner, (await pollIgnoringFailures(start, 15_000, runner.signal)) ?? (await start()));
  }
  const targets = listProbeTargets(tested, resources);
  if (targets.length === 0) return undefined;
  return withCpuPressure(runner, await startTcpProbe(tested.context, targets, maxProbeDowntimeMs));
}

/** Adds the CPU pressure from now on to everything that a source measures. */
export async function withCpuPressure(runner: ExperimentRunner, source: RequestSource): Promise<RequestSource> {
  const readCpuPressure = await runner.startCpuPressureMeter();
  return {
    measure: async (...args) => ({ ...(await source.measure(...args)), cpuPressure: await readCpuPressure() }),
    stop: source.stop,
  };
}

/**
 * Waits until the requests show whether a settled cluster is available, and returns them.
 * @param settledAt - since when the cluster has not changed, in epoch milliseconds
 * @throws InterruptedError
 */
export function collectRequests(
  source: RequestSource,
  history: FaultHistory,
  settledAt = Date.now(),
): Promise<RecordedRequests> {
  return source.measure((soFar) => canJudgeAvailability({ ...history, ...soFar }, settledAt), !isFaultActive(history));
}
