import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { LogFollower } from '../../../src/experiment/observer/logs/log-follower.ts';
import { HostJournal } from '../../../src/experiment/observer/logs/host-journal.ts';
import { createTempDirectory } from '../../cli/process.ts';

const formatEntries = ({ entries }: HostJournal) => entries.map(({ at, text }) => `${at} ${text}`);

test('deduplicates re-read lines and keeps a multi-line message as one entry', () => {
  const journal = new HostJournal('molly', 1_000_000);
  for (const line of ['1000.5 molly a[1]: one', '            two', '1000.5 molly a[1]: one', '            two'])
    journal.add(line, 1_000_600);
  expect(formatEntries(journal)).toEqual(['1000500 a[1]: one\ntwo']);
});

test('omits logins, fence_virtd packets and entries from before the test', () => {
  const journal = new HostJournal('host', 1_000_000);
  journal.add('999.5 host early', 1_000_600);
  for (const text of ['sshd[2]: Accepted publickey', 'stdbuf[7]: Plain TCP request', 'stdbuf[7]: [virt:REBOOT] done'])
    journal.add(`1000.5 host ${text}`, 1_000_600);
  expect(formatEntries(journal)).toEqual(['1000500 stdbuf[7]: [virt:REBOOT] done']);
});

test('entries use the local clock even if the guest’s clock is wrong or jumps', () => {
  const journal = new HostJournal('molly', 1_000_000);
  // The guest's clock is 500 s behind.
  journal.updateClockOffset(500.1, 1_000_090, 1_000_110);
  journal.add('500.2 molly a', 1_000_210);
  // The clock jumps forward an hour, then back.
  journal.add('4100.4 molly b', 1_000_410);
  journal.add('500.6 molly c', 1_000_610);
  journal.updateClockOffset(500.7, 1_000_690, 1_000_710);
  journal.add('500.8 molly d', 1_000_810);
  const times = journal.entries.map(({ at }) => at);
  [1_000_200, 1_000_400, 1_000_400, 1_000_800].forEach((at, n) =>
    expect(Math.abs((times[n] ?? 0) - at)).toBeLessThan(20),
  );
});

/** Fakes a guest that can lose power. Its journalctl(1) stub prints and follows a file. */
function createFakeGuest() {
  const directory = createTempDirectory();
  mkdirSync(join(directory, 'pacemaker'));
  const [journal, log] = [join(directory, 'journal'), join(directory, 'pacemaker', 'pacemaker.log')];
  writeFileSync(journal, '');
  writeFileSync(log, '');
  const journalctl = `#!/bin/sh\ncase "$*" in *--follow*) exec tail -n +1 -f ${journal};; esac\ncat ${journal}\n`;
  writeFileSync(join(directory, 'journalctl'), journalctl, { mode: 0o755 });
  return {
    log: (text: string) => appendFileSync(journal, `${(Date.now() / 1000).toFixed(6)} molly ${text}\n`),
    clusterLog: (text: string) => appendFileSync(log, text),
    /** Drops the last journal lines, as a power loss does. */
    loseJournal: () => writeFileSync(journal, ''),
    argv: async (_: string, argv: readonly string[]) =>
      [
        ...['env', `PATH=${directory}:${process.env.PATH}`],
        ...argv.map((arg) => arg.replaceAll('/var/log/', `${directory}/`)),
      ] as [string, ...string[]],
  };
}

test('the report includes a guest’s log from before a power loss and after the next boot', async () => {
  const molly = createFakeGuest();
  const logs = new LogFollower(molly, 'molly', Date.now() - 1000, ['journalctl']);
  molly.log('before');
  await expect.poll(() => logs.journal.length, { timeout: 30_000 }).toBe(1);
  molly.clusterLog('one\n\0\0\0two\n');
  await expect.poll(() => logs.clusterLog.size, { timeout: 30_000 }).toBe(2);
  molly.loseJournal();
  logs.disconnect();
  molly.log('after');
  await expect.poll(() => logs.journal.length, { timeout: 30_000 }).toBe(2);
  molly.log('last');
  await logs.stop();
  expect(logs.journal.map(({ text }) => text)).toEqual(['before', 'after', 'last']);
  expect([...logs.clusterLog]).toEqual(['one', 'two']);
});
