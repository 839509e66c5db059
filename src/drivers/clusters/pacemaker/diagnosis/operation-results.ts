import { type Element, getChildElements, unescapeXml, XmlElement } from '../../../../formats/xml.ts';
import { stripCloneSuffix } from '../cluster/settings.ts';

/*
 * Reads the results of operations from crm_mon's XML elements. Pacemaker lists a monitor that has returned "degraded"
 * among the failures, but only to draw attention to it, and otherwise treats it as a success (remap_operation()).
 */

/** A reason why a primitive is not, or was not, working. */
interface ResourceFailure {
  readonly id: string;
  readonly message: string;
}

/** A running primitive whose agent reports that it works, but may fail soon. */
export interface DegradedInstance {
  readonly resource: string;
  readonly node: string;
  /** The agent's exit reason. May be empty. */
  readonly reason: string;
}

/** Names a `resource_history` element: `web on molly`. */
export const getHistoryKey = ({ attributes, parent }: Element): string =>
  `${stripCloneSuffix(attributes.id)} on ${(parent instanceof XmlElement ? parent.attributes.name : undefined) ?? ''}`;

/** If a `failure` element has no ID, derives it: `web` from `web:0_start_0` or `web_migrate_to_0`. */
const getFailedResourceId = ({ attributes: { id, op_key: operation = '' } }: Element): string =>
  id ?? operation.replace(/(:\d+)?_[a-z]+(_to|_from)?_\d+$/, '');

/** crm_mon escapes the exit reason twice (Pacemaker 2.1.5). */
const getExitReason = ({ attributes: { exitreason = '' } }: Element): string =>
  unescapeXml(exitreason).replace(/\p{Cc}/gu, ' ');

/** OCF_DEGRADED and OCF_DEGRADED_PROMOTED. */
const degradedCodes = /^19[01]$/;

const isDegradedMonitor = ({ name, attributes: { task, exitcode = '' } }: Element): boolean =>
  name === 'failure' && task === 'monitor' && degradedCodes.test(exitcode);

/** Finds the `resource_history` elements of a primitive on a node. A unique clone has one for each instance. */
const findHistories = (elements: readonly Element[], id: string, node = ''): readonly Element[] =>
  elements.filter((element) => element.name === 'resource_history' && getHistoryKey(element) === `${id} on ${node}`);

/** Describes a `resource_history` element whose fail count is all that is left of its failures. */
export function toFailCountFailure(history: Element): ResourceFailure {
  const [id = '', node = ''] = getHistoryKey(history).split(' on ');
  return { id, message: `${id}: its fail count on ${node} is ${history.attributes['fail-count'] ?? ''}` };
}

/** Extracts the failed operations, and the fail counts by `getHistoryKey`. */
export function parseFailures(elements: readonly Element[]): {
  readonly failCounts: ReadonlyMap<string, number>;
  readonly failures: readonly ResourceFailure[];
} {
  const failCounts = new Map(
    elements.flatMap((element) => {
      const count = element.attributes['fail-count'];
      // A failed start sets the count to 1000000, and Pacemaker does not retry on that node.
      return count === undefined ? [] : [[getHistoryKey(element), Number(count) % 1_000_000] as const];
    }),
  );
  const failures = elements.flatMap((element) => {
    const { name, attributes: values, parent } = element;
    if (name === 'failure') {
      const id = getFailedResourceId(element);
      const { op_key: operation = id, node = '', exitstatus = '' } = values;
      // Pacemaker keeps one such entry for each resource and node, so this one may have replaced a real failure.
      if (isDegradedMonitor(element))
        return findHistories(elements, id, node)
          .filter(({ attributes }) => attributes['fail-count'] !== undefined)
          .map(toFailCountFailure);
      const count = failCounts.get(`${id} on ${node}`) ?? 0;
      const summary = `${operation} on ${node}: ${getExitReason(element) || exitstatus}`;
      return { id, message: count > 1 ? `${summary} (${count} times)` : summary };
    }
    // If a resource's program is not installed on a node, crm_mon does not list this as a failure.
    const isNotInstalled =
      name === 'operation_history' && values.task === 'probe' && values.rc_text === 'not installed';
    const resource = isNotInstalled && parent instanceof XmlElement ? parent.attributes.id : undefined;
    return resource === undefined ? [] : { id: resource, message: `${resource}: not installed` };
  });
  return { failCounts, failures };
}

/** An `operation_history` element. */
interface RecordedOperation {
  /** Counts up on each node, and stays the same while a monitor recurs. -1 if the operation is pending. */
  readonly call: number;
  /** Undefined unless the operation recurs. */
  readonly interval?: string;
  readonly isDegraded: boolean;
  /** When the result last changed, in milliseconds but with a resolution of one second. */
  readonly changedAt: number;
}

const listOperations = (history: Element): readonly RecordedOperation[] =>
  getChildElements(history, 'operation_history').map(({ attributes }) => ({
    call: Number(attributes.call),
    interval: attributes.interval,
    isDegraded: degradedCodes.test(attributes.rc ?? ''),
    changedAt: Date.parse(attributes['last-rc-change'] ?? ''),
  }));

/** A degraded result stays in the history after the resource has recovered, stopped or changed its role. */
function isStillDegraded(history: Element): boolean {
  const operations = listOperations(history);
  const supersedes = (later: RecordedOperation, earlier: RecordedOperation) =>
    // Two monitors with different intervals check different things.
    later.interval !== undefined && earlier.interval !== undefined && later.interval !== earlier.interval
      ? false
      : later.call > earlier.call || (later.call === earlier.call && later.changedAt > earlier.changedAt);
  return operations.some((result) => result.isDegraded && !operations.some((other) => supersedes(other, result)));
}

/** Lists the instances whose latest monitor result is "degraded". */
export const listDegradedInstances = (elements: readonly Element[]): readonly DegradedInstance[] =>
  elements
    .filter(isDegradedMonitor)
    .map((failure) => ({
      resource: getFailedResourceId(failure),
      node: failure.attributes.node ?? '',
      reason: getExitReason(failure),
    }))
    .filter(({ resource, node }) => findHistories(elements, resource, node).some(isStillDegraded));

/**
 * Whether a `resource` element's pending monitor may be long over. Only an expected result replaces the pending
 * entry, so a first run that fails or is degraded leaves it behind, even once a change of role has cancelled that
 * monitor (Pacemaker 2.1.5 and 3.0.0). If the monitor is really in progress, the controller is not idle.
 */
export function hasStalePendingMonitor(resource: Element, elements: readonly Element[]): boolean {
  const { id, pending, role } = resource.attributes;
  if (pending !== 'Monitoring') return false;
  if (role === 'Stopped') return true;
  const plainId = stripCloneSuffix(id);
  const hasUnexpectedResult = (node: string | undefined) =>
    elements.some(
      (element) =>
        element.name === 'failure' && element.attributes.node === node && getFailedResourceId(element) === plainId,
    );
  // crm_mon shows only one of a resource's pending operations.
  const hasPendingAction = (node: string | undefined) =>
    findHistories(elements, plainId, node)
      .flatMap(listOperations)
      .some(({ call, interval }) => call < 0 && interval === undefined);
  return getChildElements(resource, 'node').some(
    ({ attributes: { name } }) => hasUnexpectedResult(name) && !hasPendingAction(name),
  );
}
