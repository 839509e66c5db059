import { createCommandFix, type Fix } from '../../../checks/check.ts';
import { type Element, getChildElements, renderXmlElement } from '../../../../formats/xml.ts';
import { quoteArgv } from '../../../../model/quote.ts';
import { joinWithAnd } from '../../../../util/text.ts';
import type { ClusterError, ClusterProblem } from '../../problems.ts';
import { listNodesRunningResource } from '../../resource-locations.ts';
import { describeBarredPlacement } from '../../view.ts';
import { getCibAttributes, getElementId } from '../cib-attributes.ts';
import { isCibFalse } from '../cib.ts';
import { listFailuresOf, type PacemakerState } from '../crm-mon.ts';
import { listLineage, listLinkedPrimitives, listRelatedConstraints } from '../resource-file/links.ts';
import type { BlockedResources } from './held-back.ts';

/* Decides which resources are not working, and which of them the user has stopped on purpose. */

/** A cluster, as one node sees it. */
export interface ResourceReading extends BlockedResources {
  readonly node: string;
  readonly state: PacemakerState;
  /** The CIB's `<configuration>`. */
  readonly configuration: Element;
  /** Whether `cluster.resources` contains a setting or ID. */
  readonly isInResourceFile: (text: string) => boolean;
  /** Whether lab.yaml defines `cluster.rejoin`. */
  readonly canRejoin?: boolean;
}

/** An agent's own advice may be to remove its lock, which would skip the resynchronisation. */
export const rejoinAdvice = 'on a former primary, first run the commands in cluster.rejoin';

/** Lists the resources that Pacemaker has given up on, entirely or on some node. */
export function listFailureErrors(state: PacemakerState, node: string, canRejoin = false): readonly ClusterError[] {
  const describeRetry = (id: string) =>
    `retry ${id} after fixing the cause${canRejoin && state.promotable.includes(id) ? ` (${rejoinAdvice})` : ''}`;
  const toError = (id: string, message: string): ClusterError => ({
    name: 'resource-failed',
    area: 'resources',
    severity: 'error',
    failedResource: id,
    message,
    fix: createCommandFix(describeRetry(id), node, ['crm_resource', '--cleanup', '--resource', id]),
  });
  const describeFailure = (id: string) =>
    `${id} has failed${state.unmanaged.includes(id) ? ' and is blocked' : ''}: ${listFailuresOf(state, id).join('; ')}`;
  return [
    ...state.broken.map((id) => toError(id, describeFailure(id))),
    ...state.barred
      .filter(({ resource }) => !state.broken.includes(resource))
      .map((placement) => toError(placement.resource, describeBarredPlacement(placement))),
  ];
}

/** Lists the problems of the cluster's resources. Of the fence devices, only failed ones are included. */
export function listResourceProblems(reading: ResourceReading): readonly ClusterProblem[] {
  const { state, node, configuration } = reading;
  // The setting that causes this has its own warning.
  if (state.startsNothing) return [];
  const ids = [...state.runs.keys()].filter((id) => !state.fenceDevices.includes(id) && !state.broken.includes(id));
  const problems = new Map(
    ids.map((id) => [id, findUnmanagedProblem(reading, id) ?? findPlacementProblem(reading, id)]),
  );

  /** A resource may be down only because one that it is linked to is down. */
  function judge(id: string): readonly ClusterProblem[] {
    const problem = problems.get(id);
    if (problem?.name !== 'resource-stopped') return problem ? [problem] : listEarlierFailures(reading, id);
    const linked = listLinkedPrimitives(configuration, id);
    const causes = linked.flatMap((other) => problems.get(other) ?? []).filter(({ name }) => name !== problem.name);
    const isExplained = linked.some((other) => state.broken.includes(other));
    return isExplained || causes.some(({ severity }) => severity !== 'warning') ? [] : [problem];
  }
  // The members of a group share their bans and settings.
  const distinct = new Map([...ids.flatMap(judge), ...listBanWarnings(reading)].map((item) => [item.message, item]));
  return [...listFailureErrors(state, node, reading.canRejoin), ...distinct.values()];
}

function listEarlierFailures({ state }: ResourceReading, id: string): readonly ClusterProblem[] {
  const failures = listFailuresOf(state, id);
  if (failures.length === 0 || state.barred.some(({ resource }) => resource === id)) return [];
  const message = `${id} is running but failed earlier: ${failures.join('; ')}`;
  return [{ name: 'resource-recovered', area: 'resources', severity: 'warning', message }];
}

const getMetaAttributes = (configuration: Element, owner: Element) =>
  getCibAttributes(configuration, [owner], 'meta_attributes');

function findUnmanagedProblem(reading: ResourceReading, id: string): ClusterProblem | undefined {
  const { state, configuration, node, isInResourceFile } = reading;
  if (!state.unmanaged.includes(id)) return undefined;
  const owners = [...listLineage(configuration, id), ...getChildElements(configuration, 'rsc_defaults')];
  const settings = owners.flatMap((owner) =>
    [...getMetaAttributes(configuration, owner)].flatMap(([name, value]) => {
      const isCause = name === 'is-managed' ? isCibFalse(value) : name === 'maintenance' && !isCibFalse(value);
      return isCause ? { owner: getElementId(owner), name } : [];
    }),
  );
  // Without a setting, its node is in maintenance mode, which has its own warning.
  const [outermost] = settings.toReversed();
  if (!outermost) return undefined;
  const commands = settings.map(({ owner, name }) =>
    owner === ''
      ? `crm_attribute --type rsc_defaults --name ${name} --delete`
      : quoteArgv(['crm_resource', '--resource', owner, '--force', '--meta', '--delete-parameter', name]),
  );
  const subject = outermost.owner || id;
  const problem = {
    name: 'resource-unmanaged',
    area: 'resources',
    message: `${subject} is unmanaged, so it will not fail over`,
  } as const;
  if (isInResourceFile(outermost.name) || isInResourceFile('unmanage')) return { ...problem, severity: 'warning' };
  const fix = { message: `let the cluster manage ${subject}`, command: commands.join(' && '), where: node };
  return { ...problem, severity: 'error', fix };
}

/** Whether a constraint is a ban that `crm_resource --ban` or `--move` has left behind. */
export const isLeftoverBan = (id: string, isInResourceFile: (text: string) => boolean): boolean =>
  id.startsWith('cli-ban-') && !isInResourceFile(id);

const listLeftoverBans = ({ state, isInResourceFile }: ResourceReading) =>
  state.bans.filter(({ id }) => isLeftoverBan(id, isInResourceFile));

const createClearFix = (resource: string, node: string): Fix =>
  createCommandFix('remove the ban', node, ['crm_resource', '--clear', '--resource', resource]);

/** A ban is how an administrator moves a resource, so it is only a warning while the resource runs elsewhere. */
function listBanWarnings(reading: ResourceReading): readonly ClusterProblem[] {
  return listLeftoverBans(reading)
    .filter(({ resource }) => listNodesRunningResource(reading.state, resource).length > 0)
    .map(({ resource, node }) => ({
      name: 'resource-banned',
      area: 'resources',
      severity: 'warning',
      message: `${resource} is banned from ${node}`,
      fix: createClearFix(resource, reading.node),
    }));
}

/** Judges a resource that is not running, or not promoted, anywhere. */
function findPlacementProblem(reading: ResourceReading, id: string): ClusterProblem | undefined {
  const { state, configuration, node } = reading;
  const isRunning = listNodesRunningResource(state, id).length > 0;
  const lacksPrimary = state.promotable.includes(id) && listNodesRunningResource(state, id, true).length === 0;
  if (isRunning && !lacksPrimary) return undefined;
  if (reading.heldBack.includes(id))
    return createDisabledWarning(reading, id, isRunning ? 'is not promoted' : 'is stopped');

  const common = { area: 'resources', severity: 'error' } as const;
  const lineage = listLineage(configuration, id).map(getElementId);
  const bans = listLeftoverBans(reading).filter(({ resource }) => lineage.includes(resource));
  const role = isRunning ? 'promoted' : 'running';
  if (bans[0]) {
    const { resource } = bans[0];
    const nodes = joinWithAnd(bans.map((ban) => ban.node));
    const message = `${resource} is not ${role} on any guest, and is banned from ${nodes}`;
    return { ...common, name: 'resource-banned', message, fix: createClearFix(resource, node) };
  }
  // A resource may be waiting for a node attribute, which agents such as ocf:pacemaker:ping set after a delay.
  const mayChange = !reading.unplaceable.includes(id) && (!isRunning || state.awaitingPromotion.includes(id));
  return {
    ...common,
    name: isRunning ? 'resource-not-promoted' : 'resource-stopped',
    severity: mayChange ? 'pending' : 'error',
    message: `${id} is not ${role} on any guest${describeRelatedConfig(reading, id)}`,
    fix: {
      message: 'see how the scheduler rates each node',
      command: 'crm_simulate --live-check --show-scores',
      where: node,
    },
  };
}

const createDisabledWarning = (reading: ResourceReading, id: string, state: string): ClusterProblem => ({
  name: 'resource-disabled',
  area: 'resources',
  severity: 'warning',
  message: `${id} ${state} as configured${describeRelatedConfig(reading, id)}`,
});

/** Names the settings and constraints that may hold a resource back, including its group's or clone's. */
function describeRelatedConfig({ state, configuration }: ResourceReading, id: string): string {
  const role = state.targetRoles.get(id) ?? '';
  const utilization = listLineage(configuration, id).flatMap((owner) => getChildElements(owner, 'utilization'));
  const elements = [...listRelatedConstraints(configuration, id), ...utilization];
  const found = [
    ...(/^(stopped|unpromoted|slave)$/i.test(role) ? [`${id} has target-role=${role}`] : []),
    ...elements.map(({ name, attributes }) => renderXmlElement(name, attributes)),
  ];
  return found.length === 0 ? '' : ` (see ${found.join(', ')})`;
}
