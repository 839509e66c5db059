import { closeSync, openSync, readFileSync, rmSync, truncateSync, writeFileSync, writeSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { SharedStorage } from '../../../src/config/lab.ts';
import type { Change } from '../../../src/model/change.ts';
import type { Gfs2Filesystem, SimulatorState } from '../../../src/places/simulator/state.ts';
import { filterLabToNodes } from '../../../src/config/nodes.ts';
import { sharedStorageChapter } from '../../../recipes/cman/10-shared-storage.ts';
import { stopGuestsChapter } from '../../../recipes/runs/down.ts';
import { getCookbookLab, createRunningRedHatLab, type TestWorld } from './world.ts';

const lab = getCookbookLab();
const shared = '/guests/shared.dsk';

type Draft = { -readonly [K in keyof SimulatorState]: SimulatorState[K] };

function editState({ at }: TestWorld, mutate: (state: Draft) => void): void {
  const state = JSON.parse(readFileSync(at('', 'state.json'), 'utf8')) as Draft;
  mutate(state);
  writeFileSync(at('', 'state.json'), JSON.stringify(state));
}

/** Returns the pending changes for a step of chapter 10 or `lab down`. */
async function planStep({ hosts }: TestWorld, id: string): Promise<readonly Change[]> {
  const step = [
    ...sharedStorageChapter([], filterLabToNodes(lab), lab.storage as SharedStorage).steps,
    ...stopGuestsChapter(lab).steps,
  ].find((candidate) => candidate.id === id);
  if (!step || !('plan' in step)) throw new Error(`unknown step: ${id}`);
  const on = (name: string) => hosts.host(name);
  return step.plan({ host: on(step.on), on });
}

const formatCommands = (changes: readonly Change[]) =>
  changes.map((change) => ('argv' in change ? change.argv.join(' ') : change.is));

test('both guests mount the shared disk, nothing remains pending, and each sees the other’s writes', async () => {
  const world = await createRunningRedHatLab();
  const mounts = async (name: string) => String(await world.hosts.host(name).readFile('/proc/mounts'));
  const allMounts = (await mounts('molly')) + (await mounts('frederick'));
  for (const jid of [0, 1]) expect(allMounts).toContain(`gfs2 rw,noatime,nodiratime,hostdata=jid=${jid}:id=`);
  await world.sh('molly', 'touch /shared/from-molly');
  expect((await world.sh('frederick', 'ls -A /shared')).stdout).toBe('from-molly\n');
  for (const id of ['file-system', 'fstab-molly', 'mounted-molly', 'fstab-frederick', 'mounted-frederick'])
    expect(await planStep(world, `10.${id}`), id).toEqual([]);
});

const gfs2: Gfs2Filesystem = { table: 'lolcats:shared', journals: 2, uuid: '00000000-0000-0000-0000-000000000000' };
const mkfs = 'mkfs.gfs2 -O -p lock_dlm -t lolcats:shared -j 2 /dev/xvdc';

/** Unmounts everything and sets the disk's contents. */
function resetDisk(world: TestWorld, filesystem: Gfs2Filesystem | undefined, bytes = '', offset = 0): void {
  editState(world, (state) => {
    for (const running of Object.values(state.running)) delete running.mounts;
    state.gfs2 = filesystem ? { [shared]: filesystem } : {};
  });
  rmSync(world.at('', `images${shared}`), { recursive: true, force: true });
  rmSync(world.at('dom0', shared));
  writeFileSync(world.at('dom0', shared), '');
  truncateSync(world.at('dom0', shared), 300 * 1024 ** 2);
  const disk = openSync(world.at('dom0', shared), 'r+');
  writeSync(disk, Buffer.from(bytes, 'latin1'), 0, bytes.length, offset);
  closeSync(disk);
}

test('a disk is formatted if it is blank or a previous mkfs was interrupted', async () => {
  const world = await createRunningRedHatLab();
  resetDisk(world, undefined);
  expect(formatCommands(await planStep(world, '10.file-system'))).toEqual([mkfs]);
  resetDisk(world, { ...gfs2, unfinished: true });
  expect(formatCommands(await planStep(world, '10.file-system'))).toEqual([mkfs]);
  expect(await world.sh('molly', mkfs)).toMatchObject({ code: 0, stdout: expect.stringContaining('Journals:') });
  expect(await planStep(world, '10.file-system')).toEqual([]);
});

test('an unmanaged GFS2 filesystem is refused', async () => {
  const world = await createRunningRedHatLab();
  for (const [found, expectedMessage] of [
    [{ ...gfs2, table: 'catlols:shared' }, 'its lock table is catlols:shared, not lolcats:shared'],
    [{ ...gfs2, table: 'a:b', unfinished: true }, 'its lock table is a:b'],
  ] as const) {
    resetDisk(world, found);
    await expect(planStep(world, '10.file-system')).rejects.toThrow(expectedMessage);
  }
});

test('anything else on the disk is refused', async () => {
  const world = await createRunningRedHatLab();
  for (const [label, bytes, offset] of [
    ['an ext3 filesystem', '\x53\xef', 1080],
    ['a volume group', 'LABELONE', 512],
    ['a partition table', '\x55\xaa', 510],
  ] as const) {
    resetDisk(world, undefined, bytes, offset);
    await expect(planStep(world, '10.file-system'), label).rejects.toThrow(
      /^.dev.xvdc (already contains data of type|is not blank and has no GFS2 signature:) /,
    );
  }
});

test('a disk mounted by the other guest is not formatted', async () => {
  const world = await createRunningRedHatLab();
  resetDisk(world, { ...gfs2, unfinished: true });
  const mount = { device: '/dev/xvdc', options: 'defaults', journal: 0 };
  editState(world, ({ running }) =>
    Object.assign(running.frederick ?? {}, { mounts: [{ image: shared, at: '/mnt', gfs2: mount }] }),
  );
  await expect(planStep(world, '10.file-system')).rejects.toThrow('/dev/xvdc is mounted on frederick');
});

test('a user’s fstab entry is kept, a conflicting one is refused, and a missing final newline is handled', async () => {
  const world = await createRunningRedHatLab();
  // The init script skips noauto entries.
  for (const line of ['/dev/xvdd /shared gfs2 defaults 0 0', '/dev/xvdc /shared gfs2 noauto 0 0']) {
    writeFileSync(world.at('molly', 'etc/fstab'), `${line}\n`);
    const expectedMessage = `/etc/fstab on molly has a conflicting entry for /shared: ${line}`;
    await expect(planStep(world, '10.fstab-molly')).rejects.toThrow(expectedMessage);
  }
  writeFileSync(world.at('molly', 'etc/fstab'), '/dev/xvdc\t/shared\tgfs2\tacl\t0 0\n');
  expect(await planStep(world, '10.fstab-molly')).toEqual([]);
  writeFileSync(world.at('molly', 'etc/fstab'), '# mine\nLABEL=/ / ext3 defaults 1 1');
  const [line] = await planStep(world, '10.fstab-molly');
  expect(line?.is === 'file' && String(Buffer.from(line.after))).toBe(
    '# mine\nLABEL=/ / ext3 defaults 1 1\n/dev/xvdc /shared gfs2 defaults,noatime,nodiratime 0 0\n',
  );
});

test('cman cannot stop while GFS2 is mounted, so lab down unmounts first', async () => {
  const world = await createRunningRedHatLab();
  await world.sh('molly', 'service rgmanager stop');
  expect(await world.sh('molly', 'service cman stop')).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('Device or resource busy'),
  });
  expect(formatCommands(await planStep(world, 'down.gfs2-molly'))).toEqual(['service gfs2 stop']);
  expect(await world.sh('molly', 'service gfs2 stop')).toMatchObject({ code: 0 });
  expect(await planStep(world, 'down.gfs2-molly')).toEqual([]);
  expect(await world.sh('molly', 'service cman stop')).toMatchObject({ code: 0 });
});
