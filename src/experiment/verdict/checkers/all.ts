import type { ScenarioRecord } from '../../history/record.ts';
import type { FaultHistory, ObservationPeriod } from '../../history/fault-history.ts';
import type { ScenarioPhase, Violation } from '../../history/violation.ts';
import { checkConvergence } from './convergence.ts';
import { checkFailback } from './failback.ts';
import { checkFailedActions } from './failed-actions.ts';
import { checkFaultEffect } from './fault-effect.ts';
import { checkRecoveryAction } from './recovery-actions.ts';
import { checkExclusivity } from './stale-leader.ts';
import { checkUnexpectedFencing } from './unexpected-fencing.ts';
import { checkClientRead, checkMeasurement } from './client-reads.ts';
import { checkLostWrites } from './lost-writes.ts';
import { checkDuplicateWrites } from './duplicate-writes.ts';
import { checkConcurrentWriters } from './concurrent-writers.ts';
import { checkAvailability, checkFlapping } from './availability.ts';
import { checkImpossibleResponses } from './impossible-responses.ts';

/** Every checker sees every period, whatever the others have found. To add one, create its file and list it here. */
const periodCheckers = [
  checkExclusivity,
  checkFailedActions,
  checkUnexpectedFencing,
  checkRecoveryAction,
  checkConvergence,
  checkClientRead,
  checkFaultEffect,
  checkFailback,
];

/** The checkers for the requests of the clients or the probe. */
const requestCheckers = [
  checkLostWrites,
  checkDuplicateWrites,
  checkConcurrentWriters,
  checkAvailability,
  checkFlapping,
  checkMeasurement,
];

export function getScenarioPhase({ after }: ObservationPeriod): ScenarioPhase {
  if (after === 'setup') return 'setup';
  return after === 'fault' ? 'fault' : 'recovery';
}

/** Returns every violation in one period of a history. */
export const checkPeriod = (history: FaultHistory, period: ObservationPeriod): readonly Violation[] =>
  periodCheckers
    .flatMap((check) => check(history, period))
    .map((violation) => ({ ...violation, phase: getScenarioPhase(period) }));

/** Returns the violations that the clients or the probe saw. Clients that measure something else can show none. */
export function checkRequests(history: FaultHistory): readonly Violation[] {
  const impossible = checkImpossibleResponses(history);
  return impossible.length > 0 ? impossible : requestCheckers.flatMap((check) => check(history));
}

/** Returns every violation in a history: those of each period in order, then those that the clients saw. */
export function checkHistory(history: FaultHistory): readonly Violation[] {
  if (history.periods.length === 0 && !history.clients)
    return [{ type: 'inconclusive', detail: 'nothing was recorded' }];
  return [...history.periods.flatMap((period) => checkPeriod(history, period)), ...checkRequests(history)];
}

/** Returns all of a scenario's violations, before any policy is applied. */
export const listRecordedViolations = ({ violations = [], histories = [] }: ScenarioRecord): readonly Violation[] => [
  ...violations,
  ...histories.flatMap(checkHistory),
];
