import { findElementsByTag, parseCibScore } from '../../../drivers/clusters/pacemaker/cib-attributes.ts';
import { readCib } from '../../../drivers/clusters/pacemaker/cib.ts';
import { type PacemakerState, readPacemakerState } from '../../../drivers/clusters/pacemaker/crm-mon.ts';
import { renderXmlElement, parseXml } from '../../../formats/xml.ts';
import { CommandFailedError, LabError } from '../../../model/errors.ts';
import type { Host } from '../../../model/host.ts';
import { runOrThrow } from '../../../util/run-or-throw.ts';
import { sh } from '../../../model/sh.ts';
import type { CandidateFix, FailoverForecast, PredictedViolation, TopLevelResource } from '../inspection.ts';
import { listGuestsWhereActive } from '../instances.ts';
import { listServiceResourceIds, findUnmetExpectation } from '../../history/expectation.ts';
import { type CibEdit, listStartOrderEdits, listPlacementEdits, addCibConstraint } from './edits.ts';
import { describeBlockingSettings, listPredictedActiveGuests, runCrmSimulate } from './scheduler.ts';
import type { ResourceExpectation } from '../../history/cluster-state.ts';

/*
 * Checks the expectations against simulated failures. After a violation, searches for a single edit that satisfies
 * them in every failure.
 */

interface SimulatedFailure {
  /** For example, `molly fails`. */
  readonly message: string;
  /** crm_simulate(8) options. */
  readonly options: readonly string[];
  /** The guests that `resource` must leave, or that all resources must leave if it is unset. */
  readonly excludedGuests: readonly string[];
  readonly resource?: TopLevelResource;
}

/** The input shared by all scheduler queries. */
interface SimulationInput {
  readonly node: Host;
  readonly cib: string;
  readonly resources: readonly TopLevelResource[];
  readonly expectations: readonly ResourceExpectation[];
}

/** Lists a failure for each node and each monitored primitive, plus a ban for each resource. */
function listFailuresToSimulate(
  state: PacemakerState,
  resources: readonly TopLevelResource[],
): readonly SimulatedFailure[] {
  const nodes = state.nodes.filter((name) => state.online.includes(name));
  const nodeFailures = nodes.map((name) => ({
    message: `${name} fails`,
    options: ['--node-fail', name],
    excludedGuests: [name],
  }));
  const resourceFailures = resources.flatMap((resource) => {
    const [guest] = listGuestsWhereActive(state, resource);
    if (guest === undefined) return [];
    const crashes = resource.primitives.flatMap(({ id, monitorMs }) => {
      if (monitorMs === undefined) return [];
      const options = ['--op-inject', `${id}_monitor_${monitorMs}@${guest}=7`];
      return { message: `${id} fails on ${guest}`, options, excludedGuests: [] };
    });
    const ban = { message: `${resource.id} is banned from ${guest}`, options: [], excludedGuests: [guest], resource };
    return resource.isSingle && nodes.length > 1 ? [...crashes, ban] : crashes;
  });
  return [...nodeFailures, ...resourceFailures, { message: 'nothing fails', options: [], excludedGuests: [] }];
}

function applyBan(cib: string, { resource, excludedGuests: [node] }: SimulatedFailure): string {
  if (!resource) return cib;
  const role = resource.isPromotable ? 'Promoted' : undefined;
  return addCibConstraint(
    cib,
    renderXmlElement('rsc_location', { id: 'lab-ban', rsc: resource.id, role, node, score: '-INFINITY' }),
  );
}

/** Returns the promotable resources with no promotion score elsewhere. Some agents only set one after a failure. */
function listWithoutSuccessor(
  { cib, resources }: SimulationInput,
  { excludedGuests }: SimulatedFailure,
): readonly TopLevelResource[] {
  const root = parseXml(cib, 'cib', 'the CIB');
  const pairs = [...findElementsByTag(root, 'node'), ...findElementsByTag(root, 'node_state')]
    .filter(({ attributes: { uname = '' } }) => !excludedGuests.includes(uname))
    .flatMap((node) => findElementsByTag(node, 'nvpair'));
  const hasScore = ({ id }: { readonly id: string }) =>
    pairs.some(({ attributes }) => attributes.name === `master-${id}` && parseCibScore(attributes.value) > 0);
  return resources.filter(({ isPromotable, primitives }) => isPromotable && !primitives.some(hasScore));
}

/**
 * Returns the violations that a failure causes, and the resources still waiting for a promotion score.
 * @throws LabError
 */
async function simulateFailure(cluster: SimulationInput, failure: SimulatedFailure) {
  const { node, cib, resources, expectations } = cluster;
  const state = await runCrmSimulate(node, applyBan(cib, failure), failure.options);
  const getActiveGuests = (id: string) =>
    resources.flatMap((resource) => (resource.id === id ? listPredictedActiveGuests(state, resource, []) : []));
  const waiting = listWithoutSuccessor(cluster, failure).filter(
    ({ id, primitives }) =>
      getActiveGuests(id).length === 0 && primitives.every((member) => state.runs.get(member.id)?.length),
  );
  const undecided = waiting.flatMap(({ id, partners }) => [id, ...partners]);
  const violations = expectations.flatMap((expectation) => {
    const { id } = expectation;
    const excludedGuests = id === (failure.resource?.id ?? id) ? failure.excludedGuests : [];
    const unmet = undecided.includes(id)
      ? undefined
      : findUnmetExpectation(expectation, expectations, getActiveGuests, excludedGuests);
    return unmet ? { id, unmet, failure, excludedGuests } : [];
  });
  return { violations, undecided: waiting.map(({ id }) => id) };
}

type SimulatedViolation = Awaited<ReturnType<typeof simulateFailure>>['violations'][number];

/**
 * Finds the first edit that satisfies a service's expectations in every failure without causing new violations.
 * @param known - all violations in the unedited configuration
 * @throws LabError
 */
async function findFirstFix(
  cluster: SimulationInput,
  failures: readonly SimulatedFailure[],
  target: SimulatedViolation,
  known: readonly SimulatedViolation[],
) {
  const service = listServiceResourceIds(target.id, cluster.expectations);
  const isUnrelated = ({ id, failure }: SimulatedViolation) =>
    !service.includes(id) && known.some((other) => other.id === id && other.failure === failure);
  const isEffective = async ({ cib }: CibEdit) => {
    // Most edits do not help, and trying the offending failure first rules them out quickly.
    for (const failure of new Set([target.failure, ...failures])) {
      const { violations, undecided } = await simulateFailure({ ...cluster, cib }, failure);
      if (!violations.every(isUnrelated) || (failure === target.failure && undecided.length > 0)) return false;
    }
    return true;
  };
  // crm_simulate fails if an edit violates the schema.
  const ignoreInvalidEdit = (error: unknown) => {
    if (!(error instanceof CommandFailedError)) throw error;
    return false;
  };
  for (const edit of listPlacementEdits(cluster.cib, cluster.resources, cluster.expectations, service))
    if (await isEffective(edit).catch(ignoreInvalidEdit)) return toCandidateFix(edit, service);
  return undefined;
}

const replaceConfigScript =
  'cibadmin --replace --scope configuration --xml-pipe && crm_resource --cleanup && crm_resource --wait';

function toCandidateFix({ message, element: id, cib }: CibEdit, resources: readonly string[]): CandidateFix {
  const [input] = /<configuration>[^]*<\/configuration>/.exec(cib) ?? [];
  const apply = (node: Host) => runOrThrow(node, sh(replaceConfigScript), { input, timeoutMs: 300_000 });
  return { message, element: id, resources, apply };
}

/** Implements `ClusterInspector.forecastFailovers`. */
export async function forecastFailovers(
  node: Host,
  resources: readonly TopLevelResource[],
  expectations: readonly ResourceExpectation[],
  selectedIds: readonly string[],
): Promise<FailoverForecast> {
  const [cib, state] = await Promise.all([readCib(node), readPacemakerState(node)]);
  if (!state) throw new LabError(`Pacemaker is not responding on ${node.name}`);
  const cluster = { node, cib, resources, expectations };
  const failures = listFailuresToSimulate(
    state,
    resources.filter(({ id }) => selectedIds.includes(id)),
  );
  const outcomes = [];
  for (const failure of failures) outcomes.push(await simulateFailure(cluster, failure));
  const known = outcomes.flatMap(({ violations }) => violations);

  const predictions: PredictedViolation[] = [];
  for (const violation of known.filter(({ id }) => selectedIds.includes(id))) {
    const { id, unmet, failure, excludedGuests } = violation;
    const resource = resources.find((candidate) => candidate.id === id);
    // One finding per service is enough.
    if (
      !resource ||
      predictions.some((candidate) => listServiceResourceIds(id, expectations).includes(candidate.resource))
    )
      continue;
    const causes = await describeBlockingSettings(
      { node, cib: applyBan(cib, failure), failure: failure.options, excludedGuests },
      resource,
    );
    const fix = await findFirstFix(cluster, failures, violation, known);
    predictions.push({ resource: id, failure: failure.message, violation: unmet, causes, fix });
  }
  const orderFixes = listStartOrderEdits(cib, resources).map((edit) => ({
    ...toCandidateFix(edit, []),
    delayedPrimitive: edit.primitive,
  }));
  return {
    predictions,
    undecided: [...new Set(outcomes.flatMap(({ undecided }) => undecided))],
    candidateFixes: [...orderFixes, ...predictions.flatMap(({ fix }) => fix ?? [])],
  };
}
