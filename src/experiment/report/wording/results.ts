import { type FailureEvidence, isConclusive } from '../../history/evidence.ts';
import { computeFailoverMs } from '../../verdict/fault-reaction.ts';
import type { ScenarioFinding } from '../../verdict/findings.ts';
import { measureScenario, type ScenarioFigures } from '../../verdict/measure.ts';
import type { ScenarioOutcome } from '../../verdict/policy.ts';
import type { ScenarioRecord, SuggestedFix } from '../../history/record.ts';
import { mayNeedRejoin } from '../../verdict/rejoin.ts';
import { type Violation, violationCategories } from '../../history/violation.ts';
import { describeCauses, describeContext, describeFinding } from './findings.ts';
import { describeOutage, type OutageBreakdown } from './outage.ts';
import { isSlowRecovery } from '../../verdict/starvation.ts';
import { describeStarvation } from './figures.ts';

/**
 * A scenario without a new finding, or one finding. `lab check --json` prints each result as a line. Only a scenario's
 * first result has its figures, so that they can be added up.
 */
export interface ScenarioResult
  extends Pick<ScenarioRecord, 'resource' | 'scenario' | 'subject' | 'source'>, ScenarioFigures, OutageBreakdown {
  readonly event: 'scenario';
  readonly verdict: ScenarioOutcome['verdict'];
  /** What went wrong or, if nothing did, what was tested. */
  readonly message: string;
  /** The node at fault, if there is a single one. */
  readonly node?: string;
  /** The direct evidence. */
  readonly causes?: readonly string[];
  /** Up to three lines of circumstantial evidence. */
  readonly context?: readonly string[];
  /** The data behind `message` and `causes`. The first violation is the reported symptom. */
  readonly violations?: readonly Violation[];
  readonly evidence?: readonly FailureEvidence[];
  /** Why the violation is only a warning. */
  readonly exemption?: string;
  /** The earlier scenario that reported the same finding. */
  readonly repeats?: string;
  readonly fix?: SuggestedFix;
  /** The usual remedy. */
  readonly hint?: string;
  /** The administrative actions taken after the fault, such as `lab started the cluster on molly`. */
  readonly recoveryActions?: readonly string[];
  /** How long the cluster took to move the service. Undefined unless a failover passed. */
  readonly failoverMs?: number;
  /** How long the entire scenario took. */
  readonly ms: number;
  /** The command that reruns just this scenario. Undefined if it passed. */
  readonly rerun?: string;
}

function getHint(record: ScenarioRecord, finding: ScenarioFinding): string | undefined {
  const { violation, evidence, exemption, severity, isPreparation } = finding;
  const { type, phase, resource = '', persists } = violation;
  const describeAcceptance = (key: string) => `to accept this risk, set cluster.accept.${key} to a reason in lab.yaml`;
  if (exemption !== undefined) return undefined;
  if (severity === 'unknown' && !isPreparation && isSlowRecovery(violation))
    return 'run the check again when the machine is less busy';
  if (type === 'former-primary') return "set cluster.rejoin in lab.yaml to commands that copy the new primary's data";
  if (mayNeedRejoin(record, violation))
    return 'if a former primary needs manual recovery, set cluster.rejoin in lab.yaml to the commands for it';
  if (type === 'failing-requests')
    return 'check that your load balancer, connection pool or client stops using a server that is down';
  if (type === 'flapping')
    return (
      'look in the report for what keeps restarting or moving the service, such as a health check that times out' +
      (persists ? '' : `; ${describeAcceptance(type)}`)
    );
  if (type === 'faulty-node-errors') return 'a client should retry a failed request on another node';
  if (type === 'unexpected-fencing') return 'Pacemaker fences a node if a resource fails to stop on it';
  if (type === 'replica-disconnected' && phase === 'setup')
    return `if the instances share storage, set cluster.expectations.${resource}.replicas to "unconnected" in lab.yaml`;
  if (type === 'lost-writes' && !evidence.some(isConclusive))
    return `acknowledge writes only once they are on shared or replicated storage; ${describeAcceptance(type)}`;
  if (type === 'stale-reads' && !evidence.some(isConclusive))
    return `read from the primary, or replicate synchronously; ${describeAcceptance(type)}`;
  if (type === 'split-brain' && phase === 'fault' && !persists && record.histories?.[0]?.fences === false)
    return describeAcceptance(type);
  const isFailedFailover = phase === 'fault' && violationCategories[type] === 'availability';
  return violation.hint ?? (isFailedFailover && !record.fix ? record.hint : undefined);
}

/** Converts an outcome to the results that the terminal, JSON, JUnit and HTML reports all show. */
export function toScenarioResults(outcome: ScenarioOutcome): readonly ScenarioResult[] {
  const [first, ...others] = describeOutcome(outcome);
  return first ? [{ ...first, ...measureScenario(outcome.record), ...describeOutage(outcome.record) }, ...others] : [];
}

function describeOutcome({ record, verdict, findings, repeats }: ScenarioOutcome): readonly ScenarioResult[] {
  const { resource, scenario, subject, source, histories = [], rerun } = record;
  const recoveries = histories.flatMap(({ periods }) => periods).filter(({ after }) => /^(boot|start)$/.test(after));
  const recoveryActions = recoveries.length > 0 ? recoveries.map(({ message }) => message) : undefined;
  const ms = record.to - record.from;
  const common = { event: 'scenario', resource, scenario, subject, source, ms, recoveryActions } as const;
  const lastHistory = histories.at(-1);
  const results = findings.map((finding): ScenarioResult => {
    const { severity, violation, related, evidence, exemption } = finding;
    const isFixed = findings.length === 1 || violationCategories[violation.type] === 'availability';
    return {
      ...common,
      verdict: severity,
      message: describeFinding(finding),
      node: violation.node,
      causes: describeCauses(finding),
      context: describeContext(finding),
      violations: [violation, ...related],
      evidence,
      exemption,
      fix: isFixed ? record.fix : undefined,
      hint: getHint(record, finding),
      rerun,
    };
  });
  if (subject === undefined) return results;
  if (repeats !== undefined) return [{ ...common, verdict, message: subject, repeats, rerun }, ...results];
  // An agent scenario's warning takes the place of its "passed" line.
  if (verdict !== 'passed' || (!lastHistory && results.length > 0)) return results;
  return [
    { ...common, verdict, message: subject, failoverMs: lastHistory && computeFailoverMs(lastHistory) },
    ...results,
  ];
}

/** Formats a fix as `set score=INFINITY in near (resources.xml:31, verified)`. */
function formatFix({ message, location, verifiedWith }: SuggestedFix, scenario: string): string {
  const verified = verifiedWith === scenario ? 'verified' : `verified with scenario "${verifiedWith ?? ''}"`;
  const remarks = [location, verifiedWith === undefined ? 'not verified' : verified];
  return `${message} (${remarks.filter(Boolean).join(', ')})`;
}

/** Returns the labelled lines that follow a result's message. The labels are padded to a common width. */
export function listResultDetails(result: ScenarioResult): readonly (readonly [label: string, text: string])[] {
  const { verdict, scenario, message, subject = '', exemption, repeats, fix, hint, rerun } = result;
  const toBlock = (label: string, lines: readonly string[] = []) =>
    lines.map((line, index) => [index === 0 ? label : '', line] as const);
  const details = [
    ...toBlock('cause', result.causes),
    ...toBlock('context', result.context),
    ['note', exemption],
    ['note', describeStarvation(result)],
    ['note', repeats && `same finding as in scenario "${repeats}"`],
    ['fix', fix && formatFix(fix, scenario)],
    ['hint', hint],
    ['test', message.includes(subject) ? undefined : subject],
    ['rerun', verdict === 'failed' || verdict === 'unknown' ? rerun : undefined],
  ] as const;
  return details.flatMap(([label, text]) => (text === undefined ? [] : [[label.padEnd(8), text] as const]));
}

/** Formats a result as plain text: the message, then one line per detail. */
export const formatScenarioResult = (result: ScenarioResult): string =>
  [result.message, ...listResultDetails(result).map((detail) => detail.join(''))].join('\n');
