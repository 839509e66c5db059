import { expect, it } from 'vitest';
import { type Ended, file, killedAt, lab as run, summary } from '../lab.ts';

const guests = ['molly', 'frederick'];

async function lab(...args: readonly string[]): Promise<Ended> {
  const end = args.includes('--') ? args.indexOf('--') : args.length;
  const ended = await run([...args.slice(0, end), '--file', file, ...args.slice(end)]);
  expect(ended.code, `lab ${args.join(' ')}\n${ended.stdout.slice(-4000)}\n${ended.stderr.slice(-4000)}`).toBe(0);
  return ended;
}
const inGuests = async (script: string) =>
  Promise.all(guests.map(async (guest) => (await lab('ssh', guest, '--', script)).stdout.trim()));

/** Both guests are in one quorate cluster and write to the shared disk, and nobody was fenced. */
async function expectWholeCluster(): Promise<void> {
  for (const text of await inGuests('corosync-quorumtool -s; stonith_admin --history "*"')) {
    expect(text).toMatch(/^Nodes: +2$/m);
    expect(text).toMatch(/^Quorate: +Yes$/m);
    expect(text).toContain('0 events found');
  }
  await inGuests('findmnt -t gfs2 /shared && date > /shared/$(hostname) && sync');
  expect(summary(await lab('up', '--json'))).toMatchObject({ changed: 0, failed: 0 });
}

/** Defines the tests. They need a lab that is up, and in which nobody was fenced. They leave it so. */
export function snapshotsHoldMemoryAndDisks(): void {
  it('finishes a save although lab was killed and the guests write, and lab up waits for it', async () => {
    // The loop is in the memory of each guest, and writes to the shared disk.
    await inGuests(
      '(while date +%N > /shared/loop-$(hostname); do sleep 1; done) > /dev/null 2>&1 & echo $! > /root/loop',
    );

    await killedAt(['snapshot', 'save', 'killed', '--file', file], /Save all guests/);

    expect(summary(await lab('up', '--json'))).toMatchObject({ changed: 0, failed: 0 });
    expect((await lab('snapshot', 'list')).stdout).toMatch(/^killed .*\n$/);
  });

  it('restores the memory and all disks, also of guests that are off', async () => {
    await inGuests('kill $(cat /root/loop); touch /root/later /shared/later-$(hostname); sync');
    await lab('sandbox', 'ssh', '--', 'virsh', 'destroy molly; destroy frederick');

    await lab('snapshot', 'restore', 'killed', '--yes');

    await inGuests('kill $(cat /root/loop) && ! ls /root/later && ! ls /shared/later-*');
    await expectWholeCluster();
    await lab('snapshot', 'delete', 'killed');
  });

  it('resumes guests that an interrupted save left paused', async () => {
    await lab('sandbox', 'ssh', '--', 'virsh', 'suspend molly; suspend frederick');

    await lab('up', '--yes');

    await expectWholeCluster();
  });
}
