import type { FaultHistory } from '../../../src/experiment/history/fault-history.ts';
import type { ScenarioRecord } from '../../../src/experiment/history/record.ts';
import { readOperation } from '../client-operations.ts';
import { type HistoryOverrides, simulateFault } from './scripted-history.ts';
import { buildRecord } from './records.ts';
import type { ClientOperation, ClientHistory, ProbeAttempt } from '../../../src/experiment/history/requests.ts';
import type { FailoverSettings } from '../../../src/experiment/history/cluster-state.ts';

/** When a scripted history's fault is injected, and when it is cleared. */
export const faultAt = 2_000_000;
export const clearedAt = 3_000_000;

/**
 * Builds writes that start at regular intervals and end at once.
 * @param pattern - `.` for a success and `X` for a failure
 */
export const buildWrites = (pattern: string, intervalMs = 100): readonly ClientOperation[] =>
  Array.from(pattern, (mark, n) => ({
    f: 'add',
    numbers: [n],
    from: n * intervalMs,
    to: n * intervalMs,
    answered: mark === '.',
    instance: '',
    error: mark === '.' ? undefined : 'refused',
  }));

/** Like `buildWrites`, but for the probe. */
export const buildAttempts = (pattern: string, endpoint = '10.0.0.9:80'): readonly ProbeAttempt[] =>
  buildWrites(pattern).map(({ from, to, answered }) => ({ from, to, answered, endpoint }));

/** Builds a client run that ends with a read of all acknowledged writes. */
export function buildClientRun(writes: readonly ClientOperation[], began: number): ClientHistory {
  const stored = writes.flatMap(({ answered, numbers }) => (answered ? numbers : []));
  const operations = [...writes, readOperation((writes.at(-1)?.to ?? 0) + 1, ...stored)];
  return { operations, began, maxDowntimeMs: 60_000 };
}

/** Builds the history of a power loss on a that the cluster survives. */
export const buildPowerLoss = (overrides: HistoryOverrides = {}): FaultHistory =>
  simulateFault(
    { story: { 0: 'O-', 4: ['OA', { lost: ['a'] }] }, hasReadFailed: false },
    { ...overrides, rule: { detectedBy: 'node-loss', ...overrides.rule } },
    { after: 'end', story: { 0: 'rA' } },
  ).history;

export const settings: FailoverSettings = {
  tokenMs: 3200,
  consensusMs: 3800,
  defaultKeys: ['cluster.token'],
  monitorMs: { web: 10_000 },
  labFenceDelayMs: { a: 2000, b: 0 },
};

/** Builds the record of a power loss with an outage of 11.8 s: 7.3 s of detection, 2.4 s of fencing, then the start. */
export function buildMeasuredRecord(source: 'clients' | 'probe'): ScenarioRecord {
  const pattern = `${'.'.repeat(10)}${'X'.repeat(118)}${'.'.repeat(20)}`;
  const began = faultAt - 1000;
  const probe = { attempts: buildAttempts(pattern), began, maxDowntimeMs: 60_000 };
  return buildRecord('power', [], {
    from: began,
    to: faultAt + 14_000,
    histories: [
      buildPowerLoss(source === 'probe' ? { probe } : { clients: buildClientRun(buildWrites(pattern), began) }),
    ],
    settings,
    events: [
      { at: faultAt + 7300, guest: 'a', state: 'lost' },
      { at: faultAt + 9700, guest: 'a', state: 'fenced' },
      { at: faultAt + 9800, guest: 'b', resource: 'web', state: 'starting' },
      { at: faultAt + 11_700, guest: 'b', resource: 'web', state: 'started' },
    ],
  });
}
