import { getHostAddressOrDefault, type Lab } from '../../../config/lab.ts';
import { isExpectedFailure } from '../../../model/errors.ts';
import type { ClusterUnderTest } from '../cluster-under-test.ts';
import type { ClusterSample, FaultHistory } from '../../history/fault-history.ts';
import { listFormerHolders, listGuestsByPowerState, isFaultActive } from '../../history/samples.ts';
import { type FailureEvidence, type EvidenceByCategory, isConclusive } from '../../history/evidence.ts';
import {
  sortViolations,
  type Violation,
  type ViolationCategory,
  violationCategories,
  isMissingWritesViolation,
} from '../../history/violation.ts';
import { type FailureContext, readClusterEvidence } from './cluster.ts';
import { type FailingServer, findFailingServer, identifyServer } from './failing-server.ts';
import { readFileEvidence } from './files.ts';
import { readLogEvidence } from './logs.ts';
import { readSocketEvidence } from './sockets.ts';
import { readWrapperEvidence } from './wrapper-units.ts';
import type { TopLevelResource } from '../../clusters/inspection.ts';
import { listServiceResourceIds } from '../../history/expectation.ts';
import { errorWatchMs, readRepeatedError } from './repeated-errors.ts';
import { flatMapAsync } from '../../../util/async-arrays.ts';
import { readLocalDataEvidence, findMountOrderEvidence } from './storage.ts';

/** The clients start shortly before the recording does. */
const clientLeadMs = 2000;

/** Records a failed read as evidence, so that it neither hides the violation nor goes unnoticed. */
const orUnavailable = (
  source: string,
  reading: Promise<readonly FailureEvidence[]>,
): Promise<readonly FailureEvidence[]> =>
  reading.catch((error: unknown) => {
    if (!isExpectedFailure(error)) throw error;
    return [{ type: 'unavailable', source, reason: error.message.replace(/\n.*/s, '') }];
  });

const listProbeAddresses = ({ networks, firstHost: host }: Lab) =>
  networks.map((network) => getHostAddressOrDefault({ host, network }));

/** @param since - when the fault was injected, in epoch milliseconds */
async function examineServer({ context: { lab, hosts } }: ClusterUnderTest, server: FailingServer, since?: number) {
  const { node, units } = server;
  const evidence = await Promise.all([
    orUnavailable(`the units on ${node}`, readWrapperEvidence(hosts.host(node), units)),
    orUnavailable(`the logs on ${node}`, readLogEvidence(hosts, server, listProbeAddresses(lab), since)),
    orUnavailable(`the files on ${node}`, readFileEvidence(hosts, server)),
  ]);
  return evidence.flat();
}

async function readServerEvidence({ tested, history, sample, violations }: FailureContext) {
  const { endpoints } = tested.observer;
  const server = findFailingServer(history, sample, violations, { resources: tested.resources, endpoints });
  if (!server) return [];
  const { node } = server;
  const unreachable = violations
    .filter((violation) => violation.type === 'unreachable')
    .find((item) => item.node === node);
  const endpoint = endpoints.find((candidate) => candidate.server === unreachable?.server);
  const address = unreachable?.endpoint.replace(/:.*/, '') ?? '';
  const sockets =
    endpoint &&
    orUnavailable(`the sockets on ${node}`, readSocketEvidence(tested.context.hosts.host(node), endpoint, address));
  return [...((await sockets) ?? []), ...(await examineServer(tested, server, history.periods[1]?.at))];
}

/** A replicated service is meant to write to local disks, so this applies only to one that moves with its data. */
async function readStorageEvidence({ tested, history, sample }: FailureContext): Promise<readonly FailureEvidence[]> {
  const resources = tested.resources.filter(({ id }) => history.rule?.affectedResources.includes(id));
  const mountOrder = findMountOrderEvidence(resources, tested.observer.endpoints);
  if (mountOrder.length > 0) return mountOrder;
  const node = resources
    .flatMap(({ id, isSingle }) => (isSingle ? listFormerHolders(history, id) : []))
    .find((name) => listGuestsByPowerState(sample, 'on').includes(name));
  const hasFilesystem = resources.some(({ primitives }) => primitives.some(({ kind }) => kind === 'filesystem'));
  const isReplicated = ({ id, isSingle, isPromotable }: TopLevelResource) =>
    isPromotable || (!isSingle && !hasFilesystem && tested.observer.endpoints.some((item) => item.resources[0] === id));
  if (node === undefined || resources.some(isReplicated)) return [];
  const since = (history.periods[0]?.at ?? 0) - clientLeadMs;
  return orUnavailable(
    `the files on ${node}`,
    readLocalDataEvidence(tested.context.hosts.host(node), resources, since),
  );
}

/** Finds out why data was lost: where it was stored, and what the servers complain about. */
async function readDataEvidence(scene: FailureContext): Promise<readonly FailureEvidence[]> {
  const { tested, history, sample, violations } = scene;
  const { lab, hosts } = tested.context;
  // The files that the failover left behind show best before anything is repaired.
  const earlier = history.periods.find(({ evidence }) => evidence?.data)?.evidence?.data;
  const storage = earlier?.filter(({ type }) => type !== 'repeated-error') ?? (await readStorageEvidence(scene));
  // The clients have not read their data since the last collection.
  if (history.periods.at(-1)?.hasReadFailed === undefined) return earlier ?? storage;

  const serviceIds = history.rule?.affectedResources.flatMap((id) => listServiceResourceIds(id, history.expectations));
  const server = identifyServer(
    tested.resources.filter(({ id }) => serviceIds?.includes(id)),
    tested.observer.endpoints,
  );
  const losses = violations.flatMap((violation) =>
    isMissingWritesViolation(violation) ? (violation.losses ?? []) : [],
  );
  const involved = new Set(losses.flatMap(({ missingFrom, acknowledgedBy }) => [missingFrom ?? '', acknowledgedBy]));
  const nodes = [...involved].filter((name) => sample.guests[name]?.power === 'on');
  const watchMs = isFaultActive(history) ? 0 : errorWatchMs;
  const readErrors = (node: string) =>
    orUnavailable(`the logs on ${node}`, readRepeatedError(hosts.host(node), server, listProbeAddresses(lab), watchMs));
  const errors = await flatMapAsync(nodes, readErrors);
  return [...storage, ...(errors.some(isConclusive) ? errors.filter(isConclusive) : errors)];
}

/**
 * Collects the evidence for violations that have just occurred. Call this before anything is repaired.
 * @throws InterruptedError
 */
export async function collectViolationEvidence(
  tested: ClusterUnderTest,
  history: FaultHistory,
  sample: ClusterSample,
  all: readonly Violation[],
): Promise<EvidenceByCategory> {
  const collect = async (category: ViolationCategory) => {
    const violations = sortViolations(all.filter(({ type }) => violationCategories[type] === category));
    if (violations.length === 0) return undefined;
    const scene = { tested, history, sample, violations };
    if (category === 'data') return readDataEvidence(scene);
    const fromCluster = orUnavailable('the cluster configuration', readClusterEvidence(scene));
    return (await Promise.all([readServerEvidence(scene), fromCluster])).flat();
  };
  return {
    availability: await collect('availability'),
    exclusivity: await collect('exclusivity'),
    data: await collect('data'),
  };
}

/** Collects the evidence for a resource that failed to start during `lab up`. */
export async function collectStartupEvidence(tested: ClusterUnderTest): Promise<readonly FailureEvidence[]> {
  const { barred: [failure] = [], runs } = tested.initialView;
  if (!failure) return [];
  const resources = tested.resources.filter(({ primitives }) => primitives.some(({ id }) => id === failure.resource));
  const workingNode = runs?.get(failure.resource)?.find((name) => name !== failure.guest);
  const server = { ...identifyServer(resources, []), node: failure.guest, workingNode };
  return examineServer(tested, server);
}
