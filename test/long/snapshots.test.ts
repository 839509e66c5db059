import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { directory, type Ended, killedAt, lab as run, summary } from '../real/lab.ts';

const file = join(directory, 'snapshots.yaml');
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

describe('snapshots on a KVM host', () => {
  beforeAll(async () => {
    writeFileSync(file, 'name: snaptest\nhypervisor: kvm\nhost: sandbox\nguests: {molly: {}, frederick: {}}\n');
    await lab('up', '--yes');
  });
  afterAll(async () => {
    await run(['sandbox', 'destroy', '--file', file]);
  });

  it('saves while guests write, and restores memory and all disks', async () => {
    // The loop is in the memory of each guest, and writes to the shared disk.
    await inGuests(
      '(while date +%N > /shared/loop-$(hostname); do sleep 0.1; done) > /dev/null 2>&1 & echo $! > /root/loop',
    );
    const saved = await lab('snapshot', 'save', 'clean');
    await expectWholeCluster();
    await inGuests('kill $(cat /root/loop); touch /root/later /shared/later-$(hostname); sync');
    const restored = await lab('snapshot', 'restore', 'clean', '--yes');
    process.stdout.write(`  save: ${saved.seconds.toFixed(1)} s, restore: ${restored.seconds.toFixed(1)} s\n`);
    await inGuests('kill -0 $(cat /root/loop) && ! ls /root/later && ! ls /shared/later-*');
    await expectWholeCluster();
  });

  it('starts guests that are off', async () => {
    await lab('sandbox', 'ssh', '--', 'virsh', 'destroy molly; destroy frederick');
    await lab('snapshot', 'restore', 'clean', '--yes');
    await inGuests('kill -0 $(cat /root/loop)');
    await expectWholeCluster();
  });

  it('finishes a save although lab was killed, and lab up waits for it', async () => {
    await killedAt(['snapshot', 'save', 'killed', '--file', file], /Save all guests/);
    expect(summary(await lab('up', '--json'))).toMatchObject({ changed: 0, failed: 0 });
    await expectWholeCluster();
    expect((await lab('snapshot', 'list')).stdout).toMatch(/^clean .*\nkilled .*\n$/);
    await lab('snapshot', 'restore', 'killed', '--yes');
    await expectWholeCluster();
  });

  it('resumes guests that an interrupted save left paused', async () => {
    await lab('sandbox', 'ssh', '--', 'virsh', 'suspend molly; suspend frederick');
    await lab('up', '--yes');
    await expectWholeCluster();
  });

  it('deletes snapshots', async () => {
    await lab('snapshot', 'delete', 'killed');
    expect((await lab('snapshot', 'list')).stdout).toMatch(/^clean .*\n$/);
  });
});
