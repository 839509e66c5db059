import type { FaultHistory } from '../../history/fault-history.ts';
import { type FailureEvidence, isConclusive } from '../../history/evidence.ts';
import { type ScenarioFinding, findScenarioFindings } from '../../verdict/findings.ts';
import {
  isMissingWritesViolation,
  isPlacementViolation,
  isRequestViolation,
  type Violation,
  violationCategories,
} from '../../history/violation.ts';
import { describeEvidence, isConfigurationPath } from './evidence.ts';
import { describeViolation, describeWriteLoss } from './violations.ts';
import type { PolicySettings } from '../../history/record.ts';
import { isSlowRecovery } from '../../verdict/starvation.ts';
import { describeStarvation } from './figures.ts';
import { measureScenario } from '../../verdict/measure.ts';

const phasePrefixes = { setup: 'before any fault, ', fault: '', recovery: 'after the fault was cleared, ' };

/** How many related violations a finding quotes. The JSON output lists them all. */
const maxRelated = 2;

const maxContextLines = 3;

/** Describes a finding's symptom and when it occurred. */
export function describeFinding({ violation, severity, isPreparation }: ScenarioFinding): string {
  if (isPreparation) {
    const prefix =
      severity === 'failed' ? 'while lab moved the service into place,' : 'could not prepare the scenario:';
    return `${prefix} ${describeViolation(violation)}`;
  }
  const hasPrefix = violation.phase && violationCategories[violation.type] !== 'advisory';
  return `${hasPrefix ? phasePrefixes[violation.phase] : ''}${describeViolation(violation)}`;
}

function isDirect(evidence: FailureEvidence, violation: Violation): boolean {
  // The server is working if it is one of two leaders, or answers some requests. Its log is then about something else.
  const isServerWorking =
    violationCategories[violation.type] === 'exclusivity' || violation.type === 'failing-requests';
  return evidence.type === 'log' ? !isServerWorking : isConclusive(evidence);
}

/** Lists a finding's circumstantial evidence, the most telling first. */
export function describeContext(finding: ScenarioFinding): readonly string[] {
  const { violation, evidence } = finding;
  // Data files always differ between nodes, so they are a last resort.
  const isDataOnly = (item: FailureEvidence) => item.type === 'files' && !item.paths.some(isConfigurationPath);
  const circumstantial = evidence.filter((item) => !isDirect(item, violation));
  const dataFiles = describeCauses(finding).length > 0 ? [] : circumstantial.filter(isDataOnly);
  const lines = [...circumstantial.filter((item) => !isDataOnly(item)), ...dataFiles].map(describeEvidence);
  return [...new Set(lines)].slice(0, maxContextLines);
}

/** Lists the direct evidence for a finding. Violations that are mere consequences of it are left out. */
export function describeCauses({ violation, related, evidence }: ScenarioFinding): readonly string[] {
  const isConsequence = (other: Violation) =>
    (violation.phase !== undefined && other.phase !== violation.phase) ||
    isPlacementViolation(other) ||
    isRequestViolation(other) ||
    other.type === 'unreachable';
  const others = new Set(related.filter((other) => !isConsequence(other)).map(describeViolation));
  others.delete(describeViolation(violation));
  const causes = new Set([
    ...(isRequestViolation(violation) && violation.error ? [`client error: ${violation.error}`] : []),
    ...(isMissingWritesViolation(violation)
      ? (violation.losses ?? []).slice(0, maxRelated).map(describeWriteLoss)
      : []),
    ...('reasons' in violation ? violation.reasons : []),
    ...[...others].slice(0, maxRelated),
    ...evidence.filter((item) => isDirect(item, violation)).map(describeEvidence),
  ]);
  return causes.size === 0 && violation.type === 'unreachable' ? [violation.reason] : [...causes];
}

/** The verdict on a single history, with one line for each finding. */
export interface HistoryVerdict {
  readonly verdict: 'passed' | 'failed' | 'unknown';
  /** The failures. Empty if it passed. */
  readonly message: string;
  readonly warnings: readonly string[];
}

/**
 * Judges one history, which may be unfinished, by the rules of `lab check`.
 * @param scenario - selects the exemptions that are limited to one scenario
 */
export function summarizeHistory(
  history: FaultHistory,
  policy: PolicySettings = { exemptions: [], packagedAgentIds: [] },
  scenario = '',
): HistoryVerdict {
  const findings = findScenarioFindings({ scenario, histories: [history] }, policy);
  const describe = (finding: ScenarioFinding) => {
    // The phase is meaningless in a health check that no fault follows.
    const symptom = history.rule ? describeFinding(finding) : describeViolation(finding.violation);
    const starvation = isSlowRecovery(finding.violation)
      ? describeStarvation(measureScenario({ histories: [history] }))
      : undefined;
    const remarks = [finding.exemption ?? [], starvation ?? []].flat();
    return [symptom, ...describeCauses(finding), ...describeContext(finding), ...remarks];
  };
  const failures = findings.filter(({ severity }) => severity !== 'warning');
  const advisories = findings.filter(({ severity }) => severity === 'warning');
  const warnings = [...new Set(advisories.map((finding) => describe(finding).join('; ')))];
  if (failures.length === 0) return { verdict: 'passed', message: '', warnings };
  const verdict = failures.some(({ severity }) => severity === 'failed') ? 'failed' : 'unknown';
  // One finding's cause may be another's symptom.
  return { verdict, message: [...new Set(failures.flatMap(describe))].join('; '), warnings };
}
