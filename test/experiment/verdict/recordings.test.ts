import { expect, test } from 'vitest';
import { applyPolicy } from '../../../src/experiment/verdict/policy.ts';
import type { CheckRecording } from '../../../src/experiment/history/record.ts';
import { formatScenarioResult, toScenarioResults } from '../../../src/experiment/report/wording/results.ts';
import { readRecording, recordingNames } from './saved-recordings.ts';
import type { FaultHistory } from '../../../src/experiment/history/fault-history.ts';

/* Replays whole runs of the default `lab check` on the labs in tools/record/cases, and of some that users reported. */

function replay(recording: CheckRecording) {
  const { outcomes, exitCode } = applyPolicy(recording);
  const results = outcomes.flatMap(toScenarioResults);
  const select = (...verdicts: readonly string[]) => results.filter(({ verdict }) => verdicts.includes(verdict));
  const failures = select('failed', 'unknown').map(formatScenarioResult);
  return { exitCode, failures, select };
}

/** Every failure of each broken lab, with its cause. All other labs must pass. */
const expectedFailures: Readonly<Record<string, readonly RegExp[]>> = {
  // The first failure in these two is a bug that version 2.0 had on Debian 13.
  'bind-unreadable-zone': [/^cannot read the scheduler's predictions/],
  'haproxy-no-checks': [
    /^cannot read the scheduler's predictions/,
    /^requests kept failing after the failover: 96 of 180 \(53 %\).*when lb1 loses power/s,
    /^requests kept failing after the failover: 75 of 139 \(54 %\).*when lb2 loses power/s,
  ],
  'dnsmasq-bound': [/after failover to node2\ncause +dnsmasq listens only on 127.0.0.1 and 192.168.77.12 on node2/],
  'fence-device-disabled': [
    /^ipmi-node2 is disabled.*cannot fence node2\nfix +remove target-role=Stopped from ipmi-node2/,
  ],
  'ftp-local-uploads': [
    /lost.*\ncause +node1 acknowledged 52 writes that node2 lacked\n +data was written to \/srv\/ftp.*only \/var\/ftp/,
  ],
  'ldap-replica-login': [
    /\ncause +ldap2 acknowledged 2 writes that ldap1 lacked\n +ldap1 keeps logging .*sasl_bind_s failed \(49\)\ntest/,
  ],
  'mosquitto-listener': [
    /listens only on 127.0.0.1 on node3\ncontext node3 lacks \S+listener.conf, which node1 has\nrerun/,
  ],
  'pgsql-hba': [/\ncause +client error: .*no pg_hba.conf entry.*\ncontext pg2 differs .*pg_hba.conf and 9 more\ntest/],
  'ping-colocation': [/^proxy is still running on node\d\ncause +no rule uses the "pingd" attribute.*\nhint/],
  // On an idle machine, Postfix starts in time, and the wrapper unit is only a warning.
  'postfix-wrapper': [/mta failed to start.*\ncause +postfix.service has no process.*wraps postfix@-.service/],
  'second-server': [/the second start launched a second server/],
  'sentinel-lost-writes': [
    /^146 acknowledged writes lost.*\ncause +split-brain.*\n +115 acknowledged writes temporarily missing/,
  ],
  'sentinel-masterauth': [/r1 is unhealthy.*\ncause +r1 logged .*NOAUTH/],
  'tftp-apart': [/boot-ip is running on node2, but tftp .* node1\ncause .*\nfix +set sequential=true in together-set/],
};

test.for([...new Set([...recordingNames, ...Object.keys(expectedFailures)])])(
  '%s gets its verdict and cause',
  (name) => {
    const expected = expectedFailures[name] ?? [];

    const { failures, exitCode } = replay(readRecording(name));

    expect(failures).toEqual(expected.map((pattern) => expect.stringMatching(pattern) as string));
    expect(exitCode).toBe(expected.length > 0 ? 1 : 0);
  },
);

test('scenarios that would repeat a failure are skipped, not passed', () => {
  const { select } = replay(readRecording('dnsmasq-bound'));

  expect(select('passed').map(({ scenario }) => scenario)).toEqual(['crash']);
  expect(select('skipped').map(({ repeats }) => repeats)).toEqual(Array(7).fill('standby'));
});

test('a stale Raft leader is a warning that gives its duration and the clients’ result', () => {
  const warnings = replay(readRecording('nats')).select('warning');

  expect(warnings.map(({ message, causes }) => ({ message, causes }))).toEqual([
    { message: expect.stringContaining('while clients could choose the faulty node') as string, causes: [] },
    {
      message:
        'n1 claimed to lead nats-server for 2.9 s after it had been replaced; none of 72 acknowledged writes was lost',
      causes: [],
    },
  ]);
});

test('a scenario reports what its clients saw', () => {
  const power = replay(readRecording('nats'))
    .select('passed')
    .find(({ scenario }) => scenario === 'power');

  expect(power).toMatchObject({ downtimeMs: 7080, stream: 'writes', requests: 172, failedRequests: 6, lostWrites: 0 });
});

test('the slower of two probed servers gives the downtime', () => {
  const standby = replay(readRecording('two-servers'))
    .select('passed')
    .find(({ scenario }) => scenario === 'standby');

  expect(standby).toMatchObject({ downtimeMs: 13_750, stream: '192.168.77.100:5432', totalDowntimeMs: 13_750 });
});

test('a probed server that exceeds the limit fails, although the other one does not', () => {
  const recording = readRecording('two-servers');
  const withLimit = ({ probe, ...history }: FaultHistory) => ({
    ...history,
    probe: probe && { ...probe, maxDowntimeMs: 10_000 },
  });
  const records = recording.records
    .filter(({ scenario }) => scenario === 'standby')
    .map((record) => ({ ...record, histories: record.histories?.map(withLimit) }));

  const failures = replay({ ...recording, records }).select('failed');

  expect(failures).toMatchObject([{ violations: [{ type: 'downtime', stream: '192.168.77.100:5432' }] }]);
});

test('a service of three resources gets each node fault once', () => {
  const passed = replay(readRecording('tftp-apart-fixed')).select('passed');

  expect(passed.filter(({ scenario }) => scenario === 'power')).toHaveLength(1);
});

test('Sentinel passes only because lab.yaml accepts lost writes by name', () => {
  const recording = readRecording('sentinel-lost-writes-fixed');
  const exemptions = recording.exemptions.filter(({ type }) => type !== 'lost-writes');

  expect(replay({ ...recording, exemptions }).exitCode).toBe(1);
});
