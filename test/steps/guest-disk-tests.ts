import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { applyChange } from '../../src/engine/apply.ts';
import { readRootFilesystemOffset } from '../../src/facts/image-root.ts';
import type { Host } from '../../src/model/host.ts';
import { sh } from '../../src/model/sh.ts';
import copyIntoImage from '../../src/steps/copy-into-image.sh';
import { ensureFilesOnGuestDisk, createImageGuestDisk } from '../../src/steps/guest-disk.ts';
import type { GuestFileSpec } from '../../src/steps/guest-files.ts';
import { expandChanges } from '../../src/engine/expand.ts';
import type { LabError } from '../../src/model/errors.ts';
import { correctCounts, createInstalledDisk, type DiskTraits, modifyImage } from './installed-disk.ts';

process.env.PATH = `${process.env.PATH}:/usr/sbin:/sbin`;

const flags = [false, true];
const everyDisk: readonly DiskTraits[] = flags.flatMap((isPartitioned) =>
  ([128, 256] as const).flatMap((inodeBytes) =>
    flags.flatMap((hasLabels) =>
      flags.map((hasDirtyJournal) => ({ isPartitioned, inodeBytes, hasLabels, hasDirtyJournal })),
    ),
  ),
);
const untidiestDisk: DiskTraits = { isPartitioned: true, inodeBytes: 128, hasLabels: true, hasDirtyJournal: true };

/** Returns a host on which any program is killed just before its nth write to a file (strace(1), `inject`). */
function withKillAtWrite(host: Host, path: string, n: number): Host {
  const inject = `inject=write,pwrite64:signal=KILL:when=${n}`;
  const strace = ['/usr/bin/strace', '-f', '-o', '/dev/null', '-P', path, '-e', inject] as const;
  const run: Host['run'] = (argv, options) => host.run([...strace, ...argv], options);
  return new Proxy(host, {
    get(target, key) {
      const value: unknown = key === 'run' ? run : Reflect.get(target, key);
      return typeof value === 'function' ? (value.bind(target) as unknown) : value;
    },
  });
}

/** Runs the command at the end of an error's hint. */
function runHint(error: unknown): void {
  const [, command] = /run (?:this )?on [\w ]+: (.*)$/.exec((error as LabError).hint ?? '') ?? [];
  if (command === undefined) throw error;
  // e2fsck exits with 1 if it has repaired something.
  execFileSync('sh', ['-c', `${command}; [ $? -le 1 ]`], { stdio: 'pipe' });
}

/**
 * Defines tests that write to real images, which a malicious guest may have crafted to reach host files.
 * They require root, as lab does on a host.
 */
export function defineGuestDiskTests(host: Host): void {
  const readers = { host, on: () => host };
  let directory: string;
  let victim: string;

  beforeEach(() => {
    directory = fs.mkdtempSync(join(tmpdir(), 'lab-disk-'));
    onTestFinished(() => fs.rmSync(directory, { recursive: true }));
    victim = join(directory, 'host/.ssh');
    fs.mkdirSync(victim, { recursive: true });
    fs.writeFileSync(join(victim, 'authorized_keys'), 'key of the administrator');
    fs.writeFileSync(join(directory, 'key'), 'secret', { mode: 0o600 });
  });

  /** Creates an image from the files that `write` puts in a directory. */
  function createImage(write: (root: string) => void): string {
    const [root, image] = [join(directory, 'root'), join(directory, 'an image.img')];
    fs.mkdirSync(join(root, 'etc/rc.d/rc3.d'), { recursive: true });
    fs.mkdirSync(join(root, 'root'));
    write(root);
    execFileSync('mke2fs', ['-q', '-F', '-t', 'ext4', '-d', root, image, '8192k']);
    return image;
  }

  const authorizedKeys = '/root/.ssh/authorized_keys';
  const desired: readonly GuestFileSpec[] = [
    { path: '/etc/hostname', mode: 0o644, text: 'molly\n' },
    { path: '/etc/a directory/key', mode: 0o600, from: '' },
    { path: authorizedKeys, mode: 0o600, text: 'key of lab\n' },
  ];

  const createStep = (image: string, files = desired) =>
    ensureFilesOnGuestDisk('Write files', {
      guest: 'molly',
      disk: createImageGuestDisk('molly', image, join(directory, 'default.img')),
      staging: join(directory, 'staging'),
      files: files.map((file) => ('from' in file ? { ...file, from: join(directory, 'key') } : file)),
      isOff: async () => true,
    });

  /** Applies the step in as many passes as it allows, as the engine does. */
  async function applyStep(image: string, files = desired, actor = host) {
    const step = createStep(image, files);
    for (let pass = 0; pass <= (step.waitPolicy?.maxRetries ?? 0); pass++)
      for (const change of expandChanges(await step.plan(readers)))
        await applyChange(change, change.is === 'act' ? actor : host, () => {});
  }

  async function write(image: string, files = desired) {
    await applyStep(image, files);
    expect(await createStep(image, files).plan(readers)).toEqual([]);
    expect(fs.readdirSync(directory).filter((name) => name.startsWith('staging'))).toEqual([]);
    fsck(`${image}?offset=${await readRootFilesystemOffset(host, image)}`);
  }

  const catchError = (promise: Promise<unknown>) =>
    promise.then(
      () => undefined,
      (error: unknown) => error,
    );
  const fsck = (filesystem: string) => execFileSync('e2fsck', ['-fn', filesystem], { stdio: 'pipe' });
  const read = async (image: string, path: string) => String(await host.disk(image).readFile(path));

  test('files get their content and mode, belong to root, and replace files and links', async () => {
    const image = createImage((root) => {
      fs.writeFileSync(join(root, 'etc/hostname'), 'localhost');
      fs.symlinkSync(join(victim, 'authorized_keys'), join(root, 'etc/linked'));
    });

    await write(image, [...desired, { path: '/etc/linked', mode: 0o600, from: '' }]);

    expect(await read(image, '/etc/hostname')).toBe('molly\n');
    expect(await read(image, '/etc/a directory/key')).toBe('secret');
    const { stdout } = await host.run(['debugfs', '-R', 'stat /etc/linked', image]);
    expect(stdout).toMatch(/Type: regular +Mode: +0600[^]*User: +0 +Group: +0 .*Size: 6\n[^]*Links: 1 /);
    expect(fs.readFileSync(join(victim, 'authorized_keys'), 'utf8')).toBe('key of the administrator');
  });

  test.each([
    ['an absolute link', () => victim],
    ['a relative link', () => `../../../../../../../../${victim}`],
    ['a link through /proc', () => `/proc/self/root${victim}`],
    ['a link to a link', () => '/etc/first'],
    ['a link to itself', () => '.ssh'],
  ])('%s in the guest gives no access to host files', async (_, target) => {
    const image = createImage((root) => {
      fs.symlinkSync(victim, join(root, 'etc/first'));
      fs.symlinkSync(target(), join(root, 'root/.ssh'));
    });

    const expectedMessage = "/root/.ssh on molly's disk is not a directory";
    const refused = await catchError(createStep(image).plan(readers));

    expect(refused).toMatchObject({ message: expectedMessage });
    expect(fs.readFileSync(join(victim, 'authorized_keys'), 'utf8')).toBe('key of the administrator');
    runHint(refused);
    await write(image);
    expect(await read(image, authorizedKeys)).toBe('key of lab\n');
    expect(fs.readFileSync(join(victim, 'authorized_keys'), 'utf8')).toBe('key of the administrator');
  });

  test('the filesystem is clean after each write that only replaces files', async () => {
    const image = createImage(() => {});
    const key = { path: '/etc/a directory/key', mode: 0o600, from: '' };

    for (const secret of ['first', 'second', 'third']) {
      fs.writeFileSync(join(directory, 'key'), secret);
      await write(image, [key]);
      expect(await read(image, key.path)).toBe(secret);
    }
  });

  test('a run that was killed is completed by the next one', async () => {
    const image = createImage(() => {});
    const changes = await createStep(image).plan(readers);
    for (const change of expandChanges(changes).slice(0, -1)) await applyChange(change, host, () => {});
    fs.writeFileSync(join(directory, 'staging/etc/stale'), '');
    // debugfs was killed before it marked the inode of /etc as used.
    execFileSync('debugfs', ['-w', '-R', 'freei /etc', image], { stdio: 'pipe' });

    await write(image);

    expect(await host.disk(image).stat('/etc/stale')).toBeUndefined();
  });

  describe('on the disk of an installed system', () => {
    const hosts = '192.168.77.11 molly\n';
    const addedByUser = '10.20.0.9 printer\n';
    const files: readonly GuestFileSpec[] = [
      ...desired,
      { path: '/etc/hosts', mode: 0o644, text: hosts },
      { path: '/etc/rc.d/rc3.d', absent: ['cman'] },
      { path: '/etc/ssh_host_key', absent: true, isStale: () => true },
    ];

    /** Creates a disk whose last write appended a line to /etc/hosts. That file's mode is wrong, so lab replaces it. */
    function install(traits: DiskTraits, addFiles: (root: string) => void = () => {}) {
      const [root, image] = [join(directory, 'root'), join(directory, 'an image.img')];
      fs.rmSync(root, { recursive: true, force: true });
      fs.rmSync(image, { force: true });
      for (const path of ['etc/rc.d/rc3.d', 'root', 'srv']) fs.mkdirSync(join(root, path), { recursive: true });
      for (const path of ['etc/hostname', 'etc/ssh_host_key', 'srv/data']) fs.writeFileSync(join(root, path), 'old');
      fs.writeFileSync(join(root, 'etc/hosts'), hosts, { mode: 0o600 });
      fs.symlinkSync('../init.d/cman', join(root, 'etc/rc.d/rc3.d/S21cman'));
      addFiles(root);
      const lastWrite = { path: '/etc/hosts', text: hosts + addedByUser, mode: 0o600 };
      return { image, filesystem: createInstalledDisk(image, root, traits, lastWrite) };
    }

    async function expectWritten(filesystem: string) {
      const paths = ['/etc/hosts', '/etc/hostname', '/etc/a directory/key', authorizedKeys, '/srv/data'];
      const texts = await Promise.all(paths.map((path) => read(filesystem, path)));
      expect(texts).toEqual([hosts + addedByUser, 'molly\n', 'secret', 'key of lab\n', 'old']);
      expect(await host.disk(filesystem).list('/etc/rc.d/rc3.d')).toEqual(['.', '..', 'K21cman']);
      expect(await host.disk(filesystem).stat('/etc/ssh_host_key')).toBeUndefined();
    }

    test.each(everyDisk)('the files are written, nothing is lost and the filesystem is clean: %j', async (traits) => {
      const { image, filesystem } = install(traits);

      await write(image, files);

      await expectWritten(filesystem);
    });

    // Each disk is killed at another point. LAB_TEST_EVERY_KILL=1 tries every point on every disk.
    const killPoints = (n: number) =>
      process.env.LAB_TEST_EVERY_KILL ? Array.from({ length: 20 }, (_, point) => point + 1) : [1 + (n % 13)];
    const kills = everyDisk.flatMap((traits, n) => killPoints(n).map((point) => [point, traits] as const));

    test.each(kills)('the next run completes one that was killed at write %i: %j', async (point, traits) => {
      const { image, filesystem } = install(traits);
      const error = await catchError(applyStep(image, files, withKillAtWrite(host, image, point)));
      if (!process.env.LAB_TEST_EVERY_KILL) expect(error).toBeDefined();

      await write(image, files);

      await expectWritten(filesystem);
    });

    test('a killed write is not repeated over what the guest has written since', async () => {
      const { image, filesystem } = install({ ...untidiestDisk, hasDirtyJournal: false });
      const booted = `${image}.booted`;
      fs.copyFileSync(image, booted);
      const edit = `${hosts}10.20.0.10 scanner\n`;
      fs.writeFileSync(join(directory, 'edit'), edit);
      const bootedFilesystem = filesystem.replace(image, booted);
      modifyImage(bootedFilesystem, ['rm /etc/hosts', 'cd /etc', `write ${directory}/edit hosts`, 'ssv mtime now']);
      correctCounts(bootedFilesystem);
      expect(await catchError(applyStep(image, files, withKillAtWrite(host, image, 12)))).toBeDefined();
      expect(fs.existsSync(join(directory, 'staging.unfinished'))).toBe(true);
      fs.renameSync(booted, image);

      await write(image, files);

      expect(await read(filesystem, '/etc/hosts')).toBe(edit);
    });

    test('a killed write keeps its files for as long as the superblock cannot be read', async () => {
      const { image, filesystem } = install({ ...untidiestDisk, hasDirtyJournal: false });
      expect(await catchError(applyStep(image, files, withKillAtWrite(host, image, 12)))).toBeDefined();

      const result = await host.run(sh(copyIntoImage, `${image}?offset=512`, join(directory, 'staging')));

      expect(result).toMatchObject({ code: 4, stderr: expect.stringContaining('kept for the next run') as string });
      await write(image, files);
      await expectWritten(filesystem);
    });

    test('a full disk is an error, and keeps its old files', async () => {
      const { image, filesystem } = install(untidiestDisk, (root) =>
        fs.writeFileSync(join(root, 'full'), Buffer.alloc(17 * 1024 ** 2, 1)),
      );
      fs.writeFileSync(join(directory, 'key'), Buffer.alloc(3 * 1024 ** 2, 1));

      await expect(write(image, files)).rejects.toThrow(/write molly's config files to [^]*filesystem is full/);

      expect(await read(filesystem, '/etc/hosts')).toBe(hosts + addedByUser);
      expect(await read(filesystem, '/etc/hostname')).toBe('old');
      fsck(filesystem);
    });

    test('a filesystem that was already damaged is left to the user, whose repair works', async () => {
      const { image, filesystem } = install(untidiestDisk, (root) => fs.mkdirSync(join(root, 'srv/empty')));
      modifyImage(filesystem, ['unlink /srv/empty']);

      const error = await catchError(write(image, files));

      expect(error).toMatchObject({ message: expect.stringContaining('RUN fsck MANUALLY') as string });
      runHint(error);
      await write(image, files);
      await expectWritten(filesystem);
    });

    test.each([
      ['a link in place of a directory', (root: string) => fs.symlinkSync('/mnt/keys', join(root, 'root/.ssh'))],
      ['a huge file', (root: string) => fs.writeFileSync(join(root, 'etc/hostname'), Buffer.alloc(8.5 * 1024 ** 2, 1))],
    ])('the hint removes %s, and leaves the filesystem clean', async (_, addFiles) => {
      const { image, filesystem } = install(untidiestDisk, addFiles);

      runHint(await catchError(write(image, files)));

      fsck(filesystem);
      await write(image, files);
      await expectWritten(filesystem);
    });
  });

  test('services do not start at boot', async () => {
    const image = createImage((root) => {
      for (const name of ['S21cman', 'S10network', 'K79clvmd'])
        fs.symlinkSync(`../init.d/${name.slice(3)}`, join(root, 'etc/rc.d/rc3.d', name));
    });

    await write(image, [{ path: '/etc/rc.d/rc3.d', absent: ['cman', 'clvmd'] }]);

    expect(await host.disk(image).list('/etc/rc.d/rc3.d')).toEqual(['.', '..', 'K21cman', 'K79clvmd', 'S10network']);
  });

  test('a listing has every name, whatever it looks like, and no deleted ones', async () => {
    const names = [' 12:00 S21cman', 'a b', 'plain'];
    const image = createImage((root) => {
      for (const name of [...names, 'deleted']) fs.writeFileSync(join(root, 'root', name), '');
    });
    execFileSync('debugfs', ['-w', '-R', 'rm /root/deleted', image], { stdio: 'pipe' });

    expect(await host.disk(image).list('/root')).toEqual([...names, '.', '..'].sort());
    expect(await host.disk(image).list('/root/plain')).toBeUndefined();
    expect(await host.disk(image).list('/missing')).toBeUndefined();
  });

  test('a request that debugfs rejects is an error, not an empty result', async () => {
    const disk = host.disk(createImage(() => {}));
    // The quotes make this two arguments.
    const path = '/etc" "/root';

    for (const read of ['list', 'readFile', 'stat', 'digest'] as const)
      await expect(disk[read](path)).rejects.toThrow('Usage');
  });
}
