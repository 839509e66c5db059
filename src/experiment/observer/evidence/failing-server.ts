import { basename } from 'node:path';
import { toFullUnitName } from '../../../drivers/clusters/units.ts';
import type { TopLevelResource } from '../../clusters/inspection.ts';
import type { ServiceEndpoint } from '../endpoints.ts';
import type { ClusterSample, FaultHistory } from '../../history/fault-history.ts';
import { listFormerHolders, listGuestsByPowerState, listGuestsHoldingResource } from '../../history/samples.ts';
import { isRequestViolation, type Violation } from '../../history/violation.ts';

/* Decides where to look for the cause of a failure. This file does no I/O. */

/** A server on the node where it failed. */
export interface FailingServer {
  readonly node: string;
  /** A running node on which the same server worked, if there is one. */
  readonly workingNode?: string;
  readonly units: readonly string[];
  /** The names of the server's listening processes. */
  readonly programs: readonly string[];
  /** Lowercase words that identify the server's logs and configuration files, such as `redis`. */
  readonly keywords: readonly string[];
  /** The paths in the server's resource parameters. */
  readonly paths: readonly string[];
}

const genericWords = ['service', 'server', 'clone', 'main', 'conf', 'log'];

/** Describes how to recognise the logs and files of these resources. */
export function identifyServer(
  resources: readonly TopLevelResource[],
  endpoints: readonly ServiceEndpoint[],
): Pick<FailingServer, 'units' | 'programs' | 'keywords' | 'paths'> {
  const primitives = resources.flatMap((resource) => resource.primitives).filter(({ kind }) => !kind);
  const agents = primitives.flatMap(({ agent }) => (typeof agent === 'object' ? agent : []));
  const words = agents.flatMap(({ parameters }) => [...parameters().values()]).flatMap((value) => value.split(/\s/));
  const paths = words.filter((word) => /^\/(?!dev|proc|sys|run)./.test(word));
  const units = resources.flatMap((resource) => resource.units);
  const programs = endpoints.flatMap((endpoint) =>
    resources.some(({ id }) => id === endpoint.resources[0]) ? endpoint.programs : [],
  );
  const names = [
    ...units,
    ...primitives.map(({ id }) => id),
    ...agents.map(({ file = '' }) => basename(file)),
    ...paths.map((path) => /^\/(?:etc|var\/log|var\/lib)\/([^/]+)/.exec(path)?.[1] ?? ''),
    ...programs,
  ];
  const keywords = new Set(
    names
      .join(' ')
      .toLowerCase()
      .match(/[a-z]{3,}/g),
  );
  return { units, programs, keywords: [...keywords].filter((word) => !genericWords.includes(word)), paths };
}

/** Returns the nodes on which a violation's cause may be found. */
function listSuspectNodes(history: FaultHistory, sample: ClusterSample, violation: Violation): readonly string[] {
  const { fences, expectations, rule } = history;
  if (violation.type === 'fencing') return [];
  if (violation.node !== undefined) return [violation.node];
  if (isRequestViolation(violation))
    return expectations.flatMap(({ id, isSingle }) => (isSingle ? listGuestsHoldingResource(sample, id) : []));
  // Pacemaker places resources itself. Without it, only the service's logs show why a node leads or does not.
  if (fences) return [];
  return 'nodes' in violation
    ? violation.nodes
    : Object.keys(sample.guests).filter((node) => !rule?.victims.includes(node));
}

/**
 * Determines which server failed on which node, and which node it can be compared with.
 * @param violations - the violations of one category, symptom first
 * @returns undefined if no running node is at fault
 */
export function findFailingServer(
  history: FaultHistory,
  sample: ClusterSample,
  violations: readonly Violation[],
  cluster: { readonly resources: readonly TopLevelResource[]; readonly endpoints: readonly ServiceEndpoint[] },
): FailingServer | undefined {
  const running = listGuestsByPowerState(sample, 'on');
  // A server is not to blame for being unreachable if the cluster has put it in the wrong place.
  const isMisplaced = violations.some(({ type }) => type === 'not-colocated' || type === 'not-moved');
  const suspects = violations
    .filter(({ type }) => !isMisplaced || (type !== 'unreachable' && type !== 'downtime'))
    .toSorted((a, b) => Number(b.node !== undefined) - Number(a.node !== undefined))
    .flatMap((violation) => listSuspectNodes(history, sample, violation).map((node) => ({ node, violation })));
  const suspect = suspects.find(({ node }) => running.includes(node));
  if (!suspect) return undefined;

  const resources = cluster.resources.filter(({ id }) => id === (suspect.violation.resource ?? id));
  const holders = resources.flatMap(({ id }) => [
    ...listGuestsHoldingResource(sample, id),
    ...listFormerHolders(history, id),
  ]);
  // A service that merely took too long to recover works on both nodes, so their differences explain nothing.
  const references = violations.every(({ type }) => type === 'downtime') ? [] : holders;
  const workingNode = references.find(
    (node) => running.includes(node) && !suspects.some((other) => other.node === node),
  );
  const server = identifyServer(resources, cluster.endpoints);
  // The final messages from a deliberately stopped unit explain nothing.
  const [, stopped] = /^lab fault stop-unit \S+ (\S+)/.exec(history.periods.at(-1)?.message ?? '') ?? [];
  const units = server.units.filter((unit) => stopped === undefined || unit !== toFullUnitName(stopped));
  return { ...server, units, node: suspect.node, workingNode };
}
