import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import type { FaultHistory } from '../../../src/experiment/history/fault-history.ts';
import type { ViolationType } from '../../../src/experiment/history/violation.ts';
import { exempt, failingTypes, judgeHistory, upgradeHistory } from './records.ts';

/* Replays the histories that `npm run record` captured on real clusters. */

const directory = 'test/experiment/verdict/histories';
const names = readdirSync(directory).map((file) => file.replace(/\.json$/, ''));
const readHistory = (name: string) =>
  upgradeHistory(JSON.parse(readFileSync(`${directory}/${name}.json`, 'utf8')) as FaultHistory);

/** The misconfigurations that produce each finding. One with several findings is listed under each. */
const misconfigurationsByFinding: Partial<Record<ViolationType, readonly string[]>> = {
  'split-brain': ['enabled-unit', 'no-python', 'vrrp'],
  'not-running': [
    'apache-module',
    'backup-address',
    'capacity',
    'file-on-one',
    'leftover-ban',
    'mysql-uid',
    'no-colocation',
    'no-run-directory',
    'nofailover',
    'on-fail-block',
    'opt-in',
    'patroni-paused',
    'rename-config',
    'run-directory',
    'shutdown-lock',
  ],
  'not-moved': ['network-unwatched'],
  'not-colocated': ['address-on-replica'],
  'state-mismatch': ['no-monitor'],
  unreachable: ['check-never-fails', 'nopreempt', 'script-user', 'weak-weight'],
  'replica-disconnected': ['conninfo-node', 'standby-hba'],
  'unexpected-fencing': ['init-script', 'stop-timeout'],
  unhealthy: ['masterauth', 'nonlocal-bind', 'off-at-boot'],
  'read-failed': ['zone-missing'],
};

test.for(names)('%s produces its findings and exit code', (name) => {
  const findings = Object.entries(misconfigurationsByFinding)
    .filter(([, misconfigurations]) => misconfigurations.includes(name.replace(/^failed-/, '')))
    .map(([type]) => `failed ${type}`);

  expect(judgeHistory(readHistory(name))).toEqual({ findings, exitCode: name.startsWith('passed-') ? 0 : 1 });
});

// The observer takes more samples than the checkers need, because it probes the agents once more.
test.for(names)('%s does not pass if a period has only its last sample', (name) => {
  const history = readHistory(name);
  const truncated = history.periods.map((period, n) =>
    history.periods.with(n, { ...period, samples: period.samples.slice(-1) }),
  );

  expect(truncated.map((periods) => judgeHistory({ ...history, periods }).exitCode)).not.toContain(0);
});

describe('a recording that ends during the fault', () => {
  function readUntilFault(name: string): FaultHistory {
    const history = readHistory(name);
    return { ...history, periods: history.periods.slice(0, 2) };
  }

  test('is inconclusive if its split-brain is exempt', () => {
    expect(judgeHistory(readUntilFault('failed-vrrp'), { exemptions: [exempt('split-brain')] })).toEqual({
      findings: ['unknown inconclusive', 'warning split-brain'],
      exitCode: 1,
    });
  });

  test('does not pass even if everything is exempt', () => {
    const exemptions = failingTypes.map((type) => exempt(type));

    expect(names.filter((name) => judgeHistory(readUntilFault(name), { exemptions }).exitCode === 0)).toEqual([]);
  });
});
