import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import fc from 'fast-check';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { boxPaths } from '../../../src/sandbox/box/paths.ts';
import { directory, type Ended, environment, expectDone, lab as run, start } from '../lab.ts';
import { thisMachine } from '../../../src/sandbox/machines.ts';
import { isFullSoak, seed, showSeedOnFailure } from '../../soak.ts';

/*
 * Ends `lab snapshot restore` at random moments: all processes of lab and of its box are killed at once,
 * or the disk becomes full. Afterwards the guest must be as before the restore or as saved.
 */
const rounds = 30;
const plan = fc.sample(
  fc.record({
    end: fc.constantFrom('all processes are killed', 'all processes are killed', 'the disk becomes full'),
    /** The moment, in percent of the time that a restore takes. */
    at: fc.noBias(fc.integer({ min: 0, max: 100 })),
  }),
  { seed, numRuns: rounds },
);

const name = 'restores';
const file = join(directory, 'restores.yaml');
// Only this lab is on this disk, so that it can be filled.
const state = join(directory, 'restores');
const filling = join(state, 'filling');
const more = { XDG_STATE_HOME: state };
const lab = async (...args: readonly string[]): Promise<Ended> => {
  const at = args.includes('--') ? args.indexOf('--') : args.length;
  return run([...args.slice(0, at), '--file', file, ...args.slice(at)], more);
};

const inMolly = async (script: string): Promise<string> => {
  const ended = await lab('ssh', 'molly', '--', script);
  expectDone(ended);
  return ended.stdout;
};
/** Fills 60 MB of the second disk, and writes a word to both disks. */
const write = (word: string, from: string) =>
  inMolly(`head -c 20M /dev/urandom > /root/big; md5sum /root/big > /root/sum; echo ${word} > /root/word
    dd if=${from} of=/dev/vdb bs=1M count=60 status=none; echo ${word} | dd of=/dev/vdb bs=1M seek=70 status=none`);
/** The second disk has holes where the snapshot has data, so that the restore needs space. */
async function writeLater(): Promise<void> {
  await write('later', '/dev/zero');
  await inMolly('sync');
  expectDone(await lab('sandbox', 'ssh', '--', 'fallocate', '--dig-holes', '/guests/data.dsk'));
}
const read = () =>
  inMolly('cat /root/word; dd if=/dev/vdb bs=1M skip=70 count=1 status=none | head -n 1; md5sum --quiet -c /root/sum');

beforeEach(showSeedOnFailure);

describe.runIf(isFullSoak && userInfo().uid === 0)(`${rounds} restores that end too early`, () => {
  let restoreMs = 0;

  beforeAll(async () => {
    writeFileSync(
      file,
      `name: ${name}\nhost: sandbox\nguests: {molly: {}}\ndisks: {data: {size: 100M}}\ncluster: {stack: none}\n`,
    );
    mkdirSync(state);
    execFileSync('truncate', ['-s', '8G', `${state}.img`]);
    execFileSync('mkfs.ext4', ['-q', `${state}.img`]);
    execFileSync('mount', ['-o', 'loop', `${state}.img`, state]);
    expectDone(await lab('up'));
    await write('saved', '/dev/urandom');
    // If the guest loses its power just after the restore, it loses what only its memory had.
    await inMolly('sync');
    expectDone(await lab('snapshot', 'save', 'clean'));
    await writeLater();
    const whole = await lab('snapshot', 'restore', 'clean', '--yes');
    expectDone(whole);
    restoreMs = whole.seconds * 1000;
    expect(await read()).toBe('saved\nsaved\n');
  });
  afterAll(async () => {
    await lab('sandbox', 'destroy', '--yes');
    // The log of slirp4netns is open for a moment after the end of the box.
    execFileSync('umount', ['--lazy', state]);
    rmSync(`${state}.img`);
  });

  it.each(plan)('$end after $at % of the time', async ({ end, at }) => {
    await writeLater();
    const { child, ended } = start(['snapshot', 'restore', 'clean', '--yes', '--file', file], more);
    await setTimeout((at / 100) * restoreMs);
    if (end === 'the disk becomes full') {
      const { bavail, bsize } = statfsSync(state);
      execFileSync('fallocate', ['-l', String(bavail * bsize), filling]);
    } else {
      child.kill('SIGKILL');
      process.kill(
        Number(readFileSync(boxPaths(name, thisMachine({ ...environment, ...more })).pid, 'utf8')),
        'SIGKILL',
      );
    }
    const { code } = await ended;
    rmSync(filling, { force: true });
    const up = await lab('up');
    expectDone(up);
    const found = await read();
    process.stdout.write(`  ${end} after ${at} %: exit code ${code}, then ${found.split('\n')[0]}\n`);
    expect(['saved\nsaved\n', 'later\nlater\n']).toContain(found);
  });
});
