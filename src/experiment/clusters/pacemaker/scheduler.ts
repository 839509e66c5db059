import {
  getChildElements,
  findElement,
  type Element,
  parseXml,
  XmlElement,
  listSelfAndDescendants,
} from '../../../formats/xml.ts';
import { LabError } from '../../../model/errors.ts';
import type { Host } from '../../../model/host.ts';
import { sh } from '../../../model/sh.ts';
import type { TopLevelResource } from '../inspection.ts';
import { readCib } from '../../../drivers/clusters/pacemaker/cib.ts';
import { type PacemakerState, parseSimulatedState } from '../../../drivers/clusters/pacemaker/crm-mon.ts';
import { listGuestsWhereActive } from '../instances.ts';
import simulateScript from './simulate.sh';
import { runToExit, assertSucceeded } from '../../../util/run-or-throw.ts';
import { toPortableName } from '../../../drivers/clusters/pacemaker/cluster/property-names.ts';

/*
 * Pacemaker's scheduler reports what the cluster would do (crm_simulate(8)), but not why. To find the cause, rerun
 * it with settings removed: the culprits are those whose removal lets the resource run.
 */

/** A range of CIB XML that can be removed. */
export interface RemovableCibSetting {
  readonly start: number;
  readonly end: number;
  readonly message: string;
  /** The element that the setting is, or is an attribute of. */
  readonly at: Element;
}

/** The nvpairs that are written by Pacemaker, `lab` or an agent, or whose removal would change everything else. */
const essentialPairNames = new RegExp(
  '^(dc-.*|cluster-(name|infrastructure)|have-watchdog|last-.*|load-threshold|lab-.*|stonith-.*|no-quorum-policy|' +
    'timeout|promotable|promoted-.*|master-.*|clone-.*|notify|interleave|globally-unique|remote-.*|' +
    '#feature-set|shutdown)$',
);

export const getParentElement = (at: Element | undefined) => (at?.parent instanceof XmlElement ? at.parent : undefined);
export const getElementIdOrName = (at: Element | undefined) => at?.attributes.id ?? at?.name ?? '';
const listAncestors = (at: Element | undefined): readonly Element[] =>
  at ? [at, ...listAncestors(getParentElement(at))] : [];
const findEnclosingNodeName = (at: Element) =>
  listAncestors(at).find(({ name }) => /^node(_state)?$/.test(name))?.attributes.uname;

/** Returns text such as `frederick has cpu=1` for each node. */
const describeCapacities = (root: Element, name: string) =>
  getChildElements(findElement(root, 'configuration', 'nodes')).map((node) => {
    const pair = getChildElements(node, 'utilization')
      .flatMap((set) => getChildElements(set))
      .find(({ attributes }) => attributes.name === name);
    return `${node.attributes.uname ?? ''} has ${name}=${pair?.attributes.value ?? 0}`;
  });

/** Describes an nvpair. Returns undefined for agent parameters and node capacities. */
function describePair(root: Element, pair: Element): string | undefined {
  const { name = '', value = '' } = pair.attributes;
  const set = getParentElement(pair);
  const owner = getElementIdOrName(getParentElement(set));
  const node = findEnclosingNodeName(pair);
  if (node !== undefined) return set?.name === 'utilization' ? undefined : `${node} has the attribute ${name}=${value}`;
  if (set?.name === 'cluster_property_set') return `${name} is ${value}`;
  if (set?.name === 'utilization')
    return `${owner} needs ${name}=${value} (${describeCapacities(root, name).join(', ')})`;
  return set?.name === 'meta_attributes' ? `${owner} has ${name}=${value}` : undefined;
}

function describeConstraint({ name, attributes }: Element): string {
  const {
    id = '',
    rsc = 'a set of resources',
    node,
    score = '',
    'with-rsc': other,
    first,
    then = '',
    ticket,
  } = attributes;
  const isNegative = score.startsWith('-');
  if (node !== undefined && isNegative) return `${rsc} may not run on ${node} (banned by constraint ${id})`;
  if (other !== undefined)
    return `${rsc} ${isNegative ? 'must not' : 'must'} run on the same node as ${other} (constraint ${id})`;
  if (first !== undefined) return `${then} is ordered after ${first} (constraint ${id})`;
  if (ticket !== undefined) return `${rsc} requires ticket ${ticket} (constraint ${id})`;
  return `the ${name.replace('rsc_', '')} constraint ${id}`;
}

/**
 * Lists the CIB settings that might prevent a resource from running, most general first.
 * @param excludedGuests - nodes whose attributes are kept, since removing standby would let the resource move back
 * @throws InvalidInputError
 */
export function listRemovableSettings(
  cib: string,
  excludedGuests: readonly string[] = [],
): readonly RemovableCibSetting[] {
  const root = parseXml(cib, 'cib', 'the CIB');
  const all = listSelfAndDescendants(root);
  const devices = all.filter(({ attributes }) => attributes.class === 'stonith').map(({ attributes }) => attributes.id);
  const pairs = all.flatMap((at) => {
    const message =
      at.name === 'nvpair' && !essentialPairNames.test(toPortableName(at.attributes.name ?? ''))
        ? describePair(root, at)
        : undefined;
    const node = findEnclosingNodeName(at);
    if (message === undefined || excludedGuests.includes(node ?? '')) return [];
    return { start: at.start, end: at.end, message, at, isNodeAttribute: node !== undefined };
  });
  const onFailSettings = all.flatMap((at) => {
    const { name = '', 'on-fail': onFail } = at.attributes;
    if (at.name !== 'op' || onFail === undefined) return [];
    const attribute = ` on-fail="${onFail}"`;
    const start = cib.indexOf(attribute, at.start);
    const message = `${getElementIdOrName(getParentElement(getParentElement(at)))} has on-fail=${onFail} for ${name}`;
    return { start, end: start + attribute.length, message, at };
  });
  const constraints = getChildElements(findElement(root, 'configuration', 'constraints'))
    .filter(({ attributes: { id = '', rsc = '' } }) => !id.startsWith('lab-') && !devices.includes(rsc))
    .map((at) => ({ start: at.start, end: at.end, message: describeConstraint(at), at }));
  return [
    ...pairs.filter(({ isNodeAttribute }) => isNodeAttribute),
    ...pairs.filter(({ isNodeAttribute }) => !isNodeAttribute),
    ...onFailSettings,
    ...constraints,
  ];
}

export const removeCibSettings = (cib: string, settings: readonly RemovableCibSetting[]): string =>
  settings
    .toSorted((a, b) => b.start - a.start)
    .reduce((text, { start, end }) => text.slice(0, start) + text.slice(end), cib);

/**
 * Finds a minimal set of settings whose removal makes `works` true.
 * @param works - called with the settings to remove
 * @returns an empty list if `works` is already true, or is still false with everything removed
 */
export async function findMinimalCauses<T>(all: readonly T[], works: (without: readonly T[]) => Promise<boolean>) {
  if ((await works([])) || !(await works(all))) return [];
  let causes = all;
  // Settings can depend on each other (symmetric-cluster=false needs the locations), so make a second pass.
  for (let pass = 0; pass < 2; pass++) {
    const candidates = causes;
    for (const candidate of candidates) {
      const others = causes.filter((cause) => cause !== candidate);
      if (others.length > 0 && (await works(others))) causes = others;
    }
  }
  return causes;
}

/**
 * Returns the cluster state that the scheduler would produce from a CIB.
 * @param failure - crm_simulate options
 * @throws LabError
 */
export async function runCrmSimulate(node: Host, cib: string, failure: readonly string[]): Promise<PacemakerState> {
  const options = { input: cib, timeoutMs: 120_000, leavesNoProcess: true };
  const result = await runToExit(node, sh(simulateScript, ...failure), options);
  const state = parseSimulatedState(result.stdout);
  if (state) return state;
  assertSucceeded(node.name, result);
  throw new LabError(`crm_simulate on ${node.name} printed no result`);
}

interface SchedulerQuery {
  readonly node: Host;
  readonly cib: string;
  readonly failure: readonly string[];
  /** Guests where being active does not count. */
  readonly excludedGuests: readonly string[];
}

const isIgnored = (state: PacemakerState, { primitives }: TopLevelResource) =>
  primitives.some(({ id }) => state.ignored.includes(id));

/** Returns the guests where a resource would be active. There are none if the cluster ignores its failure. */
export const listPredictedActiveGuests = (
  state: PacemakerState,
  resource: TopLevelResource,
  excludedGuests: readonly string[],
) =>
  isIgnored(state, resource)
    ? []
    : listGuestsWhereActive(state, resource).filter((guest) => !excludedGuests.includes(guest));

/**
 * Describes the settings that would prevent a resource from being active anywhere.
 * @throws LabError
 */
export async function describeBlockingSettings(
  { node, cib, failure, excludedGuests }: SchedulerQuery,
  resource: TopLevelResource,
): Promise<readonly string[]> {
  const works = async (settings: readonly RemovableCibSetting[]) =>
    listPredictedActiveGuests(
      await runCrmSimulate(node, removeCibSettings(cib, settings), failure),
      resource,
      excludedGuests,
    ).length > 0;
  return (await findMinimalCauses(listRemovableSettings(cib, excludedGuests), works)).map(({ message }) => message);
}

/** Implements `ClusterInspector.explainInactiveResource`. */
export const explainInactiveResource = async (
  node: Host,
  resource: TopLevelResource,
  excludedGuests: readonly string[],
): Promise<readonly string[]> =>
  describeBlockingSettings({ node, cib: await readCib(node), failure: [], excludedGuests }, resource);
