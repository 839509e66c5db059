import type { FaultHistory } from '../history/fault-history.ts';
import { listFormerHolders } from '../history/samples.ts';
import { findRejoinPeriod } from './rejoin.ts';
import type { Violation } from '../history/violation.ts';

/**
 * Recognises a crashed primary that did not rejoin as a replica. Its data may be ahead of its successor's, and many
 * databases then need manual recovery however they are configured. Only violations of that one instance are
 * attributed to this: the service must still be available, have a single primary, and keep its data.
 * @param packagedAgentIds - only packaged agents may fail their actions. A custom agent must recover the instance
 * @returns for each such primary, the violations that it accounts for
 */
export function findFailedFormerPrimaries(
  history: FaultHistory,
  violations: readonly Violation[],
  packagedAgentIds: readonly string[],
): readonly { readonly violation: Violation; readonly symptoms: readonly Violation[] }[] {
  const { rule, expectations, periods } = history;
  if (!rule || (rule.recoversWithoutFencing && !rule.breaksResource)) return [];
  // The user's own recovery procedure must work.
  if (findRejoinPeriod(history)) return [];
  const primaries = expectations
    .filter(({ id, state }) => state === 'is promoted' && rule.affectedResources.includes(id))
    .flatMap(({ id }) => listFormerHolders(history, id).map((node) => ({ resource: id, node })));

  return primaries.flatMap(({ resource, node }) => {
    const failedAction = periods
      .flatMap(({ failures }) => failures)
      .filter((failure) => failure.guest === node && failure.resource === resource)
      // The monitor that detects the crash says nothing about the recovery.
      .filter(({ what }) => !what.startsWith('monitor '))
      .find(({ primitive }) => packagedAgentIds.some((id) => id === primitive));
    const ofInstance = violations.filter(
      (violation) => (violation.node ?? node) === node && (violation.resource ?? resource) === resource,
    );
    const isDisconnected = ofInstance.some(({ type }) => type === 'replica-disconnected');
    const symptoms = ofInstance.filter((violation) => {
      if (violation.type === 'replica-disconnected' || (violation.type === 'no-promotable-replica' && isDisconnected))
        return true;
      if (!failedAction) return false;
      // The probe of a failed instance may return an error.
      if (violation.type === 'inconclusive') return violation.node && violation.resource;
      // Pacemaker lists its failed resources without their nodes, as in "failed resources: db".
      if (violation.type === 'unhealthy')
        return (
          violation.node ??
          (periods.at(-1)?.error === violation.detail ||
            violation.detail.endsWith(`: ${String(failedAction.primitive)}`))
        );
      return ['action-failed', 'unexpected-fencing', 'no-promotable-replica'].includes(violation.type);
    });
    return symptoms.length > 0 ? { violation: { type: 'former-primary', resource, node }, symptoms } : [];
  });
}
