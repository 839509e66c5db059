import { type Element, findElement, listSelfAndDescendants } from '../../../../formats/xml.ts';
import { stripCloneSuffix } from '../cluster/settings.ts';

/*
 * Pacemaker promotes an instance only once its agent has set a promotion score, and the cluster looks idle until
 * then. Many agents set it in a later monitor action: pgsql first compares the replicas' logs three times.
 */

const monitorsUntilPromotion = 6;
const graceLimitsMs = { min: 60_000, max: 300_000 };

/**
 * Whether an operation of a primitive changed its result so recently that the agent may still set a score.
 * @param root - the output of crm_mon(8), whose times are all in the node's time zone
 */
export function isWithinGracePeriod(root: Element, id: string): boolean {
  const now = Date.parse(findElement(root, 'summary', 'last_update')?.attributes.time ?? '');
  const operations = listSelfAndDescendants(root)
    .filter(({ name, attributes }) => name === 'resource_history' && stripCloneSuffix(attributes.id) === id)
    .flatMap(listSelfAndDescendants)
    .map(({ attributes }) => attributes);
  const changedAt = Math.max(...operations.map((operation) => Date.parse(operation['last-rc-change'] ?? '') || 0));
  const intervalMs = Math.max(...operations.map(({ interval = '0' }) => Number.parseInt(interval, 10)));
  const graceMs = Math.min(Math.max(monitorsUntilPromotion * intervalMs, graceLimitsMs.min), graceLimitsMs.max);
  return now - changedAt < graceMs;
}

/** Lists the promotable clones in the output of crm_mon(8). */
export const listPromotableClones = (root: Element): readonly Element[] =>
  listSelfAndDescendants(root).filter(({ name, attributes }) => name === 'clone' && attributes.multi_state === 'true');

/** Lists the promotable primitives that have no promoted instance, but were started so recently that they may yet. */
export function listAwaitingPromotion(root: Element): readonly string[] {
  const instances = listPromotableClones(root)
    .flatMap(listSelfAndDescendants)
    .filter(({ name }) => name === 'resource')
    .map(({ attributes }): Element['attributes'] => ({ ...attributes, id: stripCloneSuffix(attributes.id) }));
  const isPromoted = (id: string) => instances.some((other) => other.id === id && other.role === 'Promoted');
  const candidates = instances.flatMap(({ id = '', role, managed, target_role: targetRole = '' }) =>
    role === 'Unpromoted' && managed === 'true' && !/^(Unpromoted|Slave)$/i.test(targetRole) ? id : [],
  );
  return [...new Set(candidates)].filter((id) => !isPromoted(id) && isWithinGracePeriod(root, id));
}
