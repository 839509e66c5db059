import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, truncateSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import restoreContainers from '../../src/drivers/hypervisors/container/restore.sh';
import saveContainers from '../../src/drivers/hypervisors/container/save.sh';
import checkSpace from '../../src/drivers/hypervisors/kvm/check-space.pl';
import overwriteDiskScript from '../../src/drivers/hypervisors/kvm/overwrite-disk.pl';
import restoreVms from '../../src/drivers/hypervisors/kvm/restore.sh';
import saveVms from '../../src/drivers/hypervisors/kvm/save.sh';
import type { Argv } from '../../src/model/host.ts';
import { sh } from '../../src/model/sh.ts';
import finishImage from '../../src/places/sandbox/finish-image.sh';
import copyCachedImageScript from '../../src/places/sandbox/copy-cached-image.sh';
import { cleanExitResult, createFakeHostRoot } from '../drivers/hypervisors/fake-host.ts';

/*
 * Data must be on disk before it gets its final name or its marker is removed. The scripts run on a loop-mounted ext4
 * filesystem, and a copy of its backing file is what a power loss would leave. Requires root.
 */

/**
 * Runs the real program, then records a power loss at the worst moment: ext4 has committed its journal, as it does
 * every 5 s, but has not written any file's data, which can take 30 s.
 */
const withPowerLoss = (program: string) => `PATH=\${PATH#*:}; ${program} "$@" || exit
[ -d "$ROOT/losses" ] || exit 0
cd "$ROOT" && touch disk/commit && sync disk/commit && cp --sparse=always disk.img "losses/$$"`;

/** Reads a file. Returns an empty string for a directory, and undefined if the path does not exist. */
function readPath(path: string): string | undefined {
  if (!existsSync(path)) return undefined;
  return statSync(path).isDirectory() ? '' : readFileSync(path, 'utf8');
}

type ReadPath = typeof readPath;

/** Fakes a host with a real filesystem on /disk. */
function createHost() {
  const { root, write, run } = createFakeHostRoot({
    systemctl: 'true',
    // libvirt does not flush memory files in a sandbox.
    virsh: '[ "$6" != save ] || printf memory > "$8"',
    mv: withPowerLoss('mv'),
    rm: withPowerLoss('rm'),
  });
  for (const name of ['disk', 'rebooted']) mkdirSync(`${root}/${name}`);
  write('/disk.img', '');
  truncateSync(`${root}/disk.img`, 32 * 1024 ** 2);
  execFileSync('mkfs.ext4', ['-q', `${root}/disk.img`]);
  execFileSync('mount', ['-o', 'loop,commit=600', `${root}/disk.img`, `${root}/disk`]);
  onTestFinished(() => void execFileSync('umount', [`${root}/disk`]));

  function inspectLoss<T>(image: string, inspect: (read: ReadPath) => T): T {
    execFileSync('mount', ['-o', 'loop', `${root}/${image}`, `${root}/rebooted`]);
    try {
      return inspect((path) => readPath(`${root}/rebooted/${path}`));
    } finally {
      execFileSync('umount', [`${root}/rebooted`]);
    }
  }

  return {
    write: (path: string, text: string) => write(`/disk/${path}`, text),
    /** Runs a command that sets the scene, and flushes the result. */
    prepare(argv: Argv = ['true']) {
      expect(run(argv)).toEqual(cleanExitResult);
      execFileSync('sync', ['--file-system', `${root}/disk`]);
    },
    /** Runs a script, and returns the distinct states that a power loss after each of its mv and rm calls leaves. */
    losePowerDuring<T>(argv: Argv, inspect: (read: ReadPath) => T) {
      mkdirSync(`${root}/losses`);
      expect(run(argv)).toEqual(cleanExitResult);
      return new Set(readdirSync(`${root}/losses`).map((name) => inspectLoss(`losses/${name}`, inspect)));
    },
    /** Runs a script, and returns the state that a power loss just after it leaves. */
    losePowerAfter<T>(argv: Argv, inspect: (read: ReadPath) => T) {
      expect(run(argv)).toEqual(cleanExitResult);
      expect(run(['cp', '--sparse=always', '/disk.img', '/loss.img'])).toEqual(cleanExitResult);
      return inspectLoss('loss.img', inspect);
    },
  };
}

const drivers = [
  {
    kind: 'VM',
    data: 'guests/molly.img',
    save: sh(saveVms, '/disk/snapshots', 'one', 'molly', '/disk/guests/molly.img'),
    restore: sh(
      restoreVms,
      ...[checkSpace, overwriteDiskScript, '/disk/snapshots/.restoring', '/disk/snapshots/one', '/disk/guests'],
      ...['molly', 'molly', 'molly.img'],
    ),
    isComplete: (read: ReadPath) =>
      read('snapshots/one/molly.img') === 'saved' && read('snapshots/one/molly.save') === 'memory',
  },
  {
    kind: 'container',
    data: 'guests/molly/changes/etc/data',
    save: sh(saveContainers, '/disk/snapshots', 'one', '/disk/guests', '/no-cgroups', 'molly'),
    restore: sh(restoreContainers, '/disk/snapshots/one', '/disk/snapshots/.restoring', '/disk/guests', 'molly'),
    isComplete: (read: ReadPath) => read('snapshots/one/molly.tar')?.includes('saved'),
  },
];

describe.each(drivers)('with $kind guests', ({ data, save, restore, isComplete }) => {
  function createGuest() {
    const host = createHost();
    host.write(data, 'saved');
    host.prepare();
    return host;
  }

  function createChangedGuest() {
    const host = createGuest();
    host.prepare(save);
    host.write(data, 'later');
    host.prepare();
    return host;
  }

  function readSnapshotState(read: ReadPath) {
    if (read('snapshots/one') === undefined) return 'absent';
    return isComplete(read) ? 'complete' : 'corrupt';
  }

  const readSaveMarker = (read: ReadPath) => read('snapshots/.saving');
  const readMarkerOrData = (read: ReadPath) => read('snapshots/.restoring') ?? read(data);

  test('a power loss during a save leaves a complete snapshot or none', () => {
    expect(createGuest().losePowerDuring(save, readSnapshotState)).toEqual(new Set(['absent', 'complete']));
  });

  test('a power loss during a save never leaves a marker without the snapshot’s name', () => {
    expect(createGuest().losePowerDuring(save, readSaveMarker)).toEqual(new Set([undefined, 'one']));
  });

  test('a finished save survives a power loss', () => {
    const state = createGuest().losePowerAfter(save, (read) => [readSnapshotState(read), readSaveMarker(read)]);

    expect(state).toEqual(['complete', undefined]);
  });

  test('a power loss during a restore leaves the old data, the restored data or a marker to repeat it', () => {
    const states = createChangedGuest().losePowerDuring(restore, readMarkerOrData);

    expect([...states].filter((state) => state !== 'later').sort()).toEqual(['one', 'saved']);
  });

  test('a finished restore survives a power loss, and is not repeated', () => {
    expect(createChangedGuest().losePowerAfter(restore, readMarkerOrData)).toBe('saved');
  });
});

/** One file that is hard-linked between the copies of an image, and one that is copied. */
const imageFiles = ['root/bin/sh', 'root/etc/crontab'];
const finish = sh(finishImage, '/disk/built', '/disk/cached', '/disk/cached.new');

function readImageState(read: ReadPath, image: string) {
  if (read(image) === undefined) return 'absent';
  return imageFiles.every((path) => read(`${image}/${path}`) === path) ? 'complete' : 'corrupt';
}

test.for([
  ['built', 0],
  ['cached', 0],
  ['built', 1000],
] as const)('a %s image with %i extra files is absent or complete after a power loss', ([image, extraFiles]) => {
  const host = createHost();
  for (const path of imageFiles) host.write(`built.new/${path}`, path);
  for (let n = 0; n < extraFiles; n++) host.write(`built.new/root/usr/${n}`, '');

  const states = host.losePowerDuring(finish, (read) => readImageState(read, image));

  expect(states).toEqual(new Set(['absent', 'complete']));
});

test('an image taken from the cache is absent or complete after a power loss', () => {
  const host = createHost();
  for (const path of imageFiles) host.write(`built.new/${path}`, path);
  host.prepare(finish);

  const states = host.losePowerDuring(sh(copyCachedImageScript, '/disk/cached', '/disk/own'), (read) =>
    readImageState(read, 'own'),
  );

  expect(states).toEqual(new Set(['absent', 'complete']));
});
