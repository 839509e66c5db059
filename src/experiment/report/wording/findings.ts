import type { FaultHistory } from '../../history/fault-history.ts';
import { checkHistory } from '../../verdict/checkers/all.ts';
import type { FailureEvidence } from '../../history/evidence.ts';
import { groupIntoFailures, type ScenarioFinding } from '../../verdict/findings.ts';
import {
  isPlacementViolation,
  isRequestViolation,
  type Violation,
  violationCategories,
} from '../../history/violation.ts';
import { describeEvidence, isConfigurationPath } from './evidence.ts';
import { describeViolation } from './violations.ts';

const phasePrefixes = { setup: 'before any fault, ', fault: '', recovery: 'after the fault was cleared, ' };

/** How many related violations a finding quotes. The JSON output lists them all. */
const maxRelated = 2;

const maxContextLines = 3;

/** Describes a finding's symptom and when it occurred. */
export function describeFinding({ violation }: ScenarioFinding): string {
  const hasPrefix = violation.phase && violationCategories[violation.type] !== 'advisory';
  return `${hasPrefix ? phasePrefixes[violation.phase] : ''}${describeViolation(violation)}`;
}

/** Whether evidence shows why something failed, rather than something that is merely unusual. */
function isDirect(evidence: FailureEvidence, violation: Violation): boolean {
  // The server is working if it is one of two leaders, or answers some requests. Its log is then about something else.
  const isServerWorking =
    violationCategories[violation.type] === 'exclusivity' || violation.type === 'failing-requests';
  if (evidence.type === 'log') return !isServerWorking;
  return evidence.type !== 'files' && evidence.type !== 'unavailable';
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
    ...('reasons' in violation ? violation.reasons : []),
    ...[...others].slice(0, maxRelated),
    ...evidence.filter((item) => isDirect(item, violation)).map(describeEvidence),
  ]);
  return causes.size === 0 && violation.type === 'unreachable' ? [violation.reason] : [...causes];
}

/** A verdict on a single history, with no exemptions applied. `message` is empty if it passed. */
export interface HistoryVerdict {
  readonly verdict: 'passed' | 'failed' | 'unknown';
  readonly message: string;
}

/** Summarises a history in one line, for commands other than `lab check`. */
export function summarizeHistory(history: FaultHistory): HistoryVerdict {
  const findings = groupIntoFailures(checkHistory(history), [history]);
  if (findings.length === 0) return { verdict: 'passed', message: '' };
  // The phase is meaningless in a health check that no fault follows.
  const describe = (finding: ScenarioFinding) =>
    history.rule ? describeFinding(finding) : describeViolation(finding.violation);
  return {
    verdict: findings.some(({ severity }) => severity === 'failed') ? 'failed' : 'unknown',
    message: findings
      .flatMap((finding) => [describe(finding), ...describeCauses(finding), ...describeContext(finding)])
      .join('; '),
  };
}
