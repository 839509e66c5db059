import { expect, onTestFinished, test, vi } from 'vitest';
import type { TopLevelResource } from '../../../src/experiment/clusters/inspection.ts';
import { GuestChangeListener } from '../../../src/experiment/observer/guest-change-listener.ts';
import { classifyChangeLine, ProcessChangeTracker } from '../../../src/experiment/observer/guest-changes.ts';
import type { Argv } from '../../../src/model/host.ts';
import { findVirtualIpOverlaps } from '../../../src/experiment/observer/overlaps.ts';
import { buildClusterSample } from '../verdict/scripted-history.ts';

const journalLine = (text: string) => `1798654775.414263 node1 ${text}`;

test.each([
  ['2: eth0    inet 192.168.77.100/24 scope global secondary eth0', 'gain'],
  ['Deleted 2: eth0    inet 192.168.77.100/24 scope global secondary eth0', 'guest'],
  ['mount /srv /dev/vdb ext4 rw', 'gain'],
  [journalLine('systemd[1]: Started nginx.service.'), 'guest'],
  [journalLine('pacemaker-controld[246]:  notice: State transition S_IDLE -> S_POLICY_ENGINE'), 'cluster'],
  [journalLine('corosync[216]:   [TOTEM ] A processor failed'), 'cluster'],
  [journalLine('pacemaker-controld[246]:  notice: Current ping state: S_IDLE'), undefined],
  [journalLine('fence_xvm[694]: Domain "node2" is ON'), 'cluster'],
  [journalLine('sshd[763]: Accepted publickey for root'), undefined],
  [journalLine('runuser[90]: pam_unix(runuser:session): session closed for user postgres'), undefined],
  [journalLine('su[91]: (to root) root on none'), undefined],
  [journalLine('su[91]: pam_unix(su-l:session): session opened for user root(uid=0) by (uid=0)'), undefined],
  [journalLine('postgres[92]: received promote request'), 'guest'],
  [journalLine('IPaddr2(address)[812]: INFO: IP status = ok'), undefined],
])('the line "%s" indicates a change in: %s', (line, changed) => {
  expect(classifyChangeLine(line)).toBe(changed);
});

test.each([
  ['a long-running server on the second poll', [['7 nginx'], ['7 nginx'], ['7 nginx']], [false, true, false]],
  ['no change for a short-lived monitor', [['7 anything'], [], ['8 anything']], [false, false, false]],
  ['no change for lab’s SSH session', [['7 sshd', '8 sh'], ['7 sshd', '8 sh'], []], [false, false, false]],
  ['a server exiting', [['7 nginx'], ['7 nginx'], []], [false, true, true]],
])('polling /proc detects %s', (_, polls, changes) => {
  const processes = new ProcessChangeTracker();
  processes.haveChanged(['1 systemd']);

  expect(polls.map((listed) => processes.haveChanged(['1 systemd', ...listed]))).toEqual(changes);
});

/** Starts a listener whose guest prints the given lines. */
async function startListener(...lines: readonly string[]) {
  const script = `process.stdin.resume(); console.log(${JSON.stringify(lines.join('\n'))})`;
  const argv: Argv = [process.execPath, '-e', script];
  const onChange = vi.fn();
  const listener = new GuestChangeListener({ argv: () => Promise.resolve(argv) }, 'node1', onChange);
  onTestFinished(() => listener.close());
  await listener.start();
  await vi.waitFor(() => expect(onChange).toHaveBeenCalledTimes(lines.length), 30_000);
  return listener;
}

test('a listener is trusted once the guest’s journal produces output', async () => {
  expect((await startListener('mount /srv')).confirmCoverage()).toBe(false);
  expect((await startListener(journalLine('sshd[1]: Accepted'))).confirmCoverage()).toBe(true);
});

test('a failure to listen is not an error because that guest’s readings are not cached', async () => {
  const listener = await startListener(journalLine('sshd[1]: Accepted'), 'ended: journalctl');

  expect(listener.confirmCoverage()).toBe(false);
  expect(listener.coverageGap).toBeUndefined();
});

test('a listener records addresses added to its guest, except on lo', async () => {
  const { addressLog } = await startListener(
    '2: eth0 inet 10.0.0.1/24',
    'Deleted 2: eth0 inet 10.0.0.2/24',
    '1: lo inet 10.0.0.3/32',
  );

  expect([...addressLog.at.keys()]).toEqual(['10.0.0.1']);
});

test.each([
  ['while a still holds it', 'A-', { since: 0, gainedAt: 1000 }, ['b']],
  ['during a failover', '-A', { since: 0, gainedAt: 1000 }, []],
  ['during a failover and failback', 'A-', { since: 0, gainedAt: 9500 }, []],
  ['so soon after a that the order is uncertain', 'A-', { since: 0, gainedAt: 8500 }, []],
  ['before the listener on a has started', 'A-', { since: 9500, gainedAt: 1000 }, []],
])('determines whether there is an overlap when b acquires an address %s', (_, states, a, overlapping) => {
  const web = { id: 'web', primitives: [{ agent: { address: '10.0.0.1' } }] } as unknown as TopLevelResource;
  const buildAddressLog = (since: number, gainedAt: number) => ({ since, at: new Map([['10.0.0.1', gainedAt]]) });
  const addressLogs = new Map(Object.entries({ a: buildAddressLog(a.since, a.gainedAt), b: buildAddressLog(0, 9000) }));

  const overlaps = findVirtualIpOverlaps(web, buildClusterSample(states, 10_000), addressLogs, () => true);

  expect(overlaps.map(({ guest }) => guest)).toEqual(overlapping);
});
