import type { FaultHistory } from '../history/fault-history.ts';
import { checkHistory, getScenarioPhase } from './checkers/all.ts';
import { checkSplitBrain } from './checkers/split-brain.ts';
import type { FailureEvidence } from '../history/evidence.ts';
import { findFailedFormerPrimaries } from './former-primary.ts';
import type { Exemption, PolicySettings, ScenarioRecord } from '../history/record.ts';
import { type Violation, type ViolationCategory, violationCategories, sortViolations } from '../history/violation.ts';
import { isStarved, isSlowRecovery } from './starvation.ts';

/** One problem in one scenario, with everything that is known about its cause. */
export interface ScenarioFinding {
  /** `unknown` means that a rule could not be evaluated. Like `failed`, it fails the run. */
  readonly severity: 'failed' | 'unknown' | 'warning';
  /** The symptom to report. */
  readonly violation: Violation;
  /** The other violations with the same cause. */
  readonly related: readonly Violation[];
  readonly evidence: readonly FailureEvidence[];
  /** The reason why the violation is only a warning. */
  readonly exemption?: string;
  /** Set if the violation occurred while the service was being moved into place for the scenario. */
  readonly isPreparation?: boolean;
}

/** The parts of a record that its findings depend on. */
export type JudgedRecord = Pick<ScenarioRecord, 'scenario' | 'subject' | 'histories' | 'violations' | 'evidence'>;

const categoryOf = ({ type }: Violation) => violationCategories[type];

/** Returns the evidence that was collected when a violation occurred. The clients' violations have no phase. */
function findEvidence(histories: readonly FaultHistory[], violation: Violation): readonly FailureEvidence[] {
  const collections = histories
    .flatMap(({ periods }) => periods)
    .filter((period) => !violation.phase || violation.phase === getScenarioPhase(period))
    .map(({ evidence }) => evidence?.[categoryOf(violation)]);
  // Each collection for lost data extends the one before it.
  const ordered = categoryOf(violation) === 'data' ? collections.toReversed() : collections;
  return ordered.find((evidence) => evidence?.length) ?? [];
}

/**
 * Groups violations into at most one failure per category. Missing data matters only if nothing definitely failed.
 * @param histories - the source of the evidence
 */
function groupIntoFailures(
  violations: readonly Violation[],
  histories: readonly FaultHistory[],
): readonly ScenarioFinding[] {
  const group = (category: ViolationCategory, severity: ScenarioFinding['severity']): readonly ScenarioFinding[] => {
    const [violation, ...related] = sortViolations(violations.filter((item) => categoryOf(item) === category));
    return violation ? [{ severity, violation, related, evidence: findEvidence(histories, violation) }] : [];
  };
  const failures = (['data', 'exclusivity', 'availability'] as const).flatMap((name) => group(name, 'failed'));
  return failures.length > 0 ? failures : group('inconclusive', 'unknown');
}

/** Whoever can afford to lose writes can afford to see them late. The reverse does not hold. */
const coversType = ({ type }: Exemption, violation: Violation): boolean =>
  type === violation.type || (type === 'lost-writes' && violation.type === 'stale-reads');

/** An exemption covers only transient violations: the cluster must be healthy at the start and at the end. */
function findExemption(exemptions: readonly Exemption[], scenario: string, violation: Violation) {
  if (violation.persists || violation.phase === 'setup') return undefined;
  return exemptions.find(
    (exemption) =>
      coversType(exemption, violation) &&
      (exemption.scenario ?? scenario) === scenario &&
      (exemption.resource ?? violation.resource) === violation.resource,
  );
}

/** A scenario that injects a fault must be recorded through to the recovery. */
function checkCompleteness({ histories, subject }: JudgedRecord): readonly Violation[] {
  const lastAction = histories?.at(-1)?.periods.at(-1)?.after;
  const isIncomplete = subject !== undefined && (lastAction === 'fault' || lastAction === 'setup');
  return isIncomplete ? [{ type: 'inconclusive', detail: 'the recording ended before the fault was cleared' }] : [];
}

/** Even a split-brain that is exempt, or that ends within the grace period, explains why data was lost. */
function findFirstSplitBrain(
  violations: readonly Violation[],
  histories: readonly FaultHistory[],
): readonly Violation[] {
  const splitBrains = histories.flatMap((history) =>
    history.periods.flatMap((period) =>
      checkSplitBrain(history, { ...period, limits: { ...period.limits, stepDownMs: 0 } }),
    ),
  );
  return [...violations.filter((violation) => categoryOf(violation) === 'exclusivity'), ...splitBrains].slice(0, 1);
}

/** A history with its violations. */
interface CheckedHistory {
  readonly history: FaultHistory;
  readonly violations: readonly Violation[];
}

/** Turns a failure into `unknown` if it only kept the scenario from running, or may be due to a starved machine. */
function qualifyFailure(failure: ScenarioFinding, checked: readonly CheckedHistory[]): ScenarioFinding {
  const findHistory = (violation: Violation) =>
    checked.find(({ violations }) => violations.includes(violation))?.history;
  const { violation, related } = failure;
  const wasNeverInjected = checked.every(({ history }) => history.isPreparation);
  const isPreparation = findHistory(violation)?.isPreparation;
  // Lost data and split-brain are failures whatever caused them.
  const isUnprepared = isPreparation === true && wasNeverInjected && categoryOf(violation) === 'availability';
  const isOnlySlow = [violation, ...related].every(
    (item) => isSlowRecovery(item) && isStarved(findHistory(item)?.cpuPressure),
  );
  return { ...failure, isPreparation, severity: isUnprepared || isOnlySlow ? 'unknown' : failure.severity };
}

/** Runs the checkers on one scenario, applies the exemptions, and groups the violations by cause. */
export function findScenarioFindings(record: JudgedRecord, settings: PolicySettings): readonly ScenarioFinding[] {
  const { scenario, histories = [], violations: recorded = [], evidence = [] } = record;
  const checked = histories.map((history) => ({ history, violations: checkHistory(history) }));
  const formerPrimaries = checked.flatMap(({ history, violations }) =>
    findFailedFormerPrimaries(history, violations, settings.packagedAgentIds),
  );
  const all = [...recorded, ...checked.flatMap(({ violations }) => violations), ...checkCompleteness(record)];
  const getExemption = (violation: Violation) => findExemption(settings.exemptions, scenario, violation)?.reason;
  const nonExempt = all.filter(
    (violation) => !getExemption(violation) && !formerPrimaries.some(({ symptoms }) => symptoms.includes(violation)),
  );
  const failures = groupIntoFailures(nonExempt, histories).map((failure) => ({
    ...qualifyFailure(failure, checked),
    related:
      categoryOf(failure.violation) === 'data'
        ? [...findFirstSplitBrain(all, histories), ...failure.related]
        : failure.related,
    evidence: [...evidence, ...failure.evidence],
  }));
  const warnings = [
    ...all
      .filter((violation) => getExemption(violation) ?? categoryOf(violation) === 'advisory')
      // A violation that is tolerated at first but then persists has already been reported as a failure.
      .filter(({ type }) => !failures.some(({ violation }) => violation.type === type))
      .map((violation) => ({ violation, related: [], exemption: getExemption(violation) })),
    ...formerPrimaries.map(({ violation, symptoms }) => ({ violation, related: symptoms.slice(0, 1) })),
  ];
  return [...failures, ...warnings.map((warning) => ({ ...warning, severity: 'warning', evidence }) as const)];
}
