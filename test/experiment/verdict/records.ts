import type { FaultHistory } from '../../../src/experiment/history/fault-history.ts';
import { applyPolicy } from '../../../src/experiment/verdict/policy.ts';
import type { CheckRecording, Exemption, ScenarioRecord } from '../../../src/experiment/history/record.ts';
import { toScenarioResults } from '../../../src/experiment/report/wording/results.ts';
import type { Violation, ViolationType } from '../../../src/experiment/history/violation.ts';

const placement = { resource: 'web', state: 'runs', nodes: ['a'] } as const;

const exampleFields: { readonly [Type in ViolationType]: Omit<Violation<Type>, 'type'> } = {
  'lost-writes': { count: 3, acknowledged: 10 },
  'stale-reads': { count: 1, acknowledged: 10 },
  'duplicate-writes': { count: 2 },
  'split-brain': { ...placement, nodes: ['a', 'b'], reasons: [] },
  'concurrent-writers': { instances: ['a', 'b'] },
  'not-running': { resource: 'web', state: 'runs' },
  'not-moved': placement,
  'not-colocated': { ...placement, resource: 'ip', nodes: ['b'], server: placement },
  'state-mismatch': { ...placement, reportedNodes: ['b'], reasons: [] },
  unreachable: {
    resource: 'web',
    node: 'b',
    server: 'nginx',
    endpoint: '10.0.0.9:80',
    reason: 'Connection refused',
    hasMoved: true,
  },
  'missing-instances': placement,
  'replica-disconnected': { resource: 'web', node: 'a', primary: 'b' },
  'unexpected-fencing': { node: 'a', expected: [] },
  'action-failed': { resource: 'web', node: 'a', primitive: 'server', action: 'start', detail: 'start failed' },
  undetected: { ms: 31_000 },
  fencing: { node: 'a', detail: 'no fence device' },
  unhealthy: { node: 'a', detail: 'a is offline' },
  'no-promotable-replica': { resource: 'web' },
  unstable: {},
  'read-failed': {},
  'failing-requests': { requests: 40, failed: 20, ms: 61_000 },
  flapping: { outages: 14, ms: 158_500, downtimeMs: 126_000, allowanceMs: 140_000 },
  'faulty-node-errors': { requests: 30, failed: 10, ms: 12_000 },
  'stale-leader': { resource: 'web', node: 'a', ms: 2900, writes: 72 },
  downtime: { ms: 31_000, limitMs: 30_000 },
  'agent-bug': { resource: 'server', detail: 'stop is not idempotent' },
  inconclusive: { detail: 'no data' },
  'former-primary': { resource: 'web', node: 'a' },
  failback: { node: 'a', successor: 'b' },
  'blind-spot': { detail: 'no listener' },
  risk: { detail: 'no stickiness' },
};

export const violationTypes = Object.keys(exampleFields) as ViolationType[];
export const advisoryTypes: readonly ViolationType[] = [
  'former-primary',
  'failback',
  'stale-leader',
  'faulty-node-errors',
  'blind-spot',
  'risk',
];
export const failingTypes = violationTypes.filter((type) => type !== 'inconclusive' && !advisoryTypes.includes(type));

/** Builds a typical violation of a type. */
export const buildViolation = <Type extends ViolationType>(
  type: Type,
  overrides: Partial<Violation<NoInfer<Type>>> = {},
) => ({ type, ...exampleFields[type], ...overrides }) as unknown as Violation;

export const exempt = (type: ViolationType, scope: Partial<Exemption> = {}): Exemption => ({
  type,
  reason: 'accepted',
  ...scope,
});

/** Builds the record of a scenario for the service web. */
export const buildRecord = (
  scenario: string,
  violations?: readonly Violation[],
  overrides: Partial<ScenarioRecord> = {},
): ScenarioRecord => ({
  resource: 'web',
  scenario,
  subject: `survives ${scenario}`,
  source: 'the manual',
  from: 1000,
  to: 3000,
  violations,
  ...overrides,
});

export const judgeRecords = (records: readonly ScenarioRecord[], settings: Partial<CheckRecording> = {}) =>
  applyPolicy({ exemptions: [], packagedAgentIds: [], records, ...settings });

export const listResults = (records: readonly ScenarioRecord[], settings: Partial<CheckRecording> = {}) =>
  judgeRecords(records, settings).outcomes.flatMap(toScenarioResults);

/** Judges a check with a single scenario. Each finding is abbreviated to its severity and type. */
export function judgeRecord(record: ScenarioRecord, settings: Partial<CheckRecording> = {}) {
  const { outcomes, exitCode } = judgeRecords([record], settings);
  const findings = outcomes.flatMap((outcome) => outcome.findings);
  return { findings: findings.map(({ severity, violation }) => `${severity} ${violation.type}`), exitCode };
}

export const judgeHistory = (history: FaultHistory, settings: Partial<CheckRecording> = {}) =>
  judgeRecord(buildRecord('power', [], { histories: [history] }), settings);

/** Converts a history from version 2.0, whose clients had no start time and kept a write's error in `instance`. */
export function upgradeHistory(history: FaultHistory): FaultHistory {
  const { clients, periods } = history;
  if (!clients || 'began' in (clients as object)) return history;
  // The observation started after the first request.
  const began = (periods[0]?.at ?? 0) - (clients.operations[0]?.to ?? 0);
  const operations = clients.operations.map((item) => (item.answered ? item : { error: item.instance, ...item }));
  return { ...history, clients: { ...clients, began, operations } };
}
