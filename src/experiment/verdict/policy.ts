import { findScenarioFindings, type ScenarioFinding } from './findings.ts';
import type { CheckRecording, PolicySettings, ScenarioRecord } from '../history/record.ts';
import { mayNeedRejoin } from './rejoin.ts';
import { isMissingWritesViolation, violationCategories } from '../history/violation.ts';
import { isConclusive } from '../history/evidence.ts';

/* Turns what `lab check` recorded into findings and an exit code. Nothing in this folder does I/O or reads a clock. */

/** The verdict on one scenario. */
export interface ScenarioOutcome {
  readonly record: ScenarioRecord;
  /**
   * `warning` means that every violation was exempt, or that the scenario was cut short. `skipped` means that it
   * only repeats, or would only repeat, the failure of an earlier one.
   */
  readonly verdict: 'passed' | 'warning' | 'failed' | 'unknown' | 'skipped';
  /** The findings that no earlier scenario has reported. */
  readonly findings: readonly ScenarioFinding[];
  /** The earlier scenario that reported the finding behind this verdict, if any. */
  readonly repeats?: string;
}

/** Returns the values that are equal for findings with the same cause. */
function identifyCause({ resource, scenario }: ScenarioRecord, finding: ScenarioFinding): readonly unknown[] {
  const { severity, violation, related } = finding;
  // If a node cannot be fenced, everything else that goes wrong follows from that.
  const fencing = [violation, ...related].find(({ type }) => type === 'fencing');
  if (fencing) return [fencing.type, fencing.node];
  if (violation.type === 'agent-bug') return [scenario, violation];
  if (violation.type === 'blind-spot') return [violation.detail];
  if (violation.type === 'risk') return [violation.topic ?? violation.detail];
  if (severity === 'warning') return [resource, violation.type];
  if (isMissingWritesViolation(violation)) return [resource, violation.type, finding.evidence.find(isConclusive)?.type];
  if ('detail' in violation && severity === 'failed') return [violation.detail];
  return [resource, violation.type, finding.evidence[0] ?? [scenario, violation]];
}

/** Findings are merged only if they are equally severe, so that a warning never stands in for a failure. */
const getCauseKey = (record: ScenarioRecord, finding: ScenarioFinding) =>
  JSON.stringify([finding.severity, ...identifyCause(record, finding)]);

/** Returns the earlier outcomes of the same service in the scenarios that a scenario builds on. */
const listPrerequisites = (
  earlier: readonly ScenarioOutcome[],
  { resource, buildsOn }: Pick<ScenarioRecord, 'resource' | 'buildsOn'>,
) => earlier.filter(({ record }) => record.resource === resource && buildsOn?.includes(record.scenario));

/** Returns the scenario that has already reported a finding's cause, if any. */
function findEarlierReport(earlier: readonly ScenarioOutcome[], record: ScenarioRecord, finding: ScenarioFinding) {
  const key = getCauseKey(record, finding);
  const sameCause = earlier.find((other) => other.findings.some((known) => getCauseKey(other.record, known) === key));
  // Parallel clusters may run a scenario before its prerequisite has failed.
  const isSameFailure = (known: ScenarioFinding) =>
    known.severity === 'failed' && known.violation.type === finding.violation.type;
  const sameSymptom = listPrerequisites(earlier, record).find(({ findings }) => findings.some(isSameFailure));
  return (sameCause ?? sameSymptom)?.record.scenario;
}

/** Decides a scenario's verdict, given the outcomes that are reported before it. */
export function judgeScenario(
  record: ScenarioRecord,
  settings: PolicySettings,
  earlier: readonly ScenarioOutcome[] = [],
): ScenarioOutcome {
  const { skippedAfter, resource } = record;
  if (skippedAfter !== undefined) {
    const [prerequisite] = listPrerequisites(earlier, { resource, buildsOn: [skippedAfter] });
    return { record, verdict: 'skipped', findings: [], repeats: prerequisite?.repeats ?? skippedAfter };
  }
  const all = findScenarioFindings(record, settings);
  const keys = all.map((finding) => getCauseKey(record, finding));
  const findings = all
    .filter((finding, index) => keys.indexOf(getCauseKey(record, finding)) === index)
    .filter((finding) => findEarlierReport(earlier, record, finding) === undefined);

  const newFailure = findings.find(({ severity }) => severity !== 'warning');
  if (newFailure) return { record, verdict: newFailure.severity, findings };
  const decisive = all.find(
    ({ violation }) => record.isCutShort === true || violationCategories[violation.type] !== 'advisory',
  );
  if (!decisive) return { record, verdict: record.isCutShort ? 'warning' : 'passed', findings };
  const repeats = findEarlierReport(earlier, record, decisive);
  return { record, verdict: decisive.severity === 'warning' ? 'warning' : 'skipped', findings, repeats };
}

/** Whether the failover itself worked, and only the former primary did not come back. Other faults may show more. */
const hasOnlyFailedToRejoin = ({ record, findings }: ScenarioOutcome): boolean =>
  findings.every(({ severity, violation }) => severity === 'warning' || mayNeedRejoin(record, violation));

/**
 * Checks whether running a scenario would only repeat a known failure, because a scenario that it builds on failed.
 * @returns the name of that scenario
 */
export function findKnownFailure(
  earlier: readonly ScenarioOutcome[],
  planned: Pick<ScenarioRecord, 'resource' | 'buildsOn'>,
): string | undefined {
  const isBlocking = (outcome: ScenarioOutcome) => outcome.verdict === 'failed' && !hasOnlyFailedToRejoin(outcome);
  return listPrerequisites(earlier, planned).find(isBlocking)?.record.scenario;
}

/** Turns a recording into one outcome per scenario, each cause reported once, and the exit code of `lab check`. */
export function applyPolicy(recording: CheckRecording): {
  readonly outcomes: readonly ScenarioOutcome[];
  readonly exitCode: 0 | 1;
} {
  const { records, hasPredicted = false, error } = recording;
  const outcomes: ScenarioOutcome[] = [];
  for (const record of records) outcomes.push(judgeScenario(record, recording, outcomes));
  const hasPassed = outcomes.every(({ verdict }) => verdict === 'passed' || verdict === 'warning');
  // A run with neither scenarios nor predictions proves nothing.
  const hasTested = hasPredicted || records.some(({ subject, isCutShort }) => subject !== undefined && !isCutShort);
  return { outcomes, exitCode: hasPassed && hasTested && error === undefined ? 0 : 1 };
}
