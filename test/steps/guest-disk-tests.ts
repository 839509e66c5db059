import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { applyChange } from '../../src/engine/apply.ts';
import type { Host } from '../../src/model/host.ts';
import { ensureFilesOnGuestDisk, createImageGuestDisk } from '../../src/steps/guest-disk.ts';
import type { GuestFileSpec } from '../../src/steps/guest-files.ts';
import { expandChanges } from '../../src/engine/expand.ts';

process.env.PATH = `${process.env.PATH}:/usr/sbin:/sbin`;

/**
 * Defines tests that write to real ext4 images, which a malicious guest may have crafted to reach host files.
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

  async function write(image: string, files = desired) {
    const changes = await createStep(image, files).plan(readers);
    for (const change of expandChanges(changes)) await applyChange(change, host, () => {});
    expect(await createStep(image, files).plan(readers)).toEqual([]);
    expect(fs.existsSync(join(directory, 'staging'))).toBe(false);
    fsck(image);
  }

  const fsck = (image: string) => execFileSync('e2fsck', ['-fn', image], { stdio: 'pipe' });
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
    const refused = await createStep(image)
      .plan(readers)
      .catch((error: unknown) => error as Error & { hint: string });

    expect(refused).toMatchObject({ message: expectedMessage });
    expect(fs.readFileSync(join(victim, 'authorized_keys'), 'utf8')).toBe('key of the administrator');
    const [, remove = ''] =
      /^if the file is safe to delete, run this on the host: (.*)$/.exec((refused as { hint: string }).hint) ?? [];
    execFileSync('sh', ['-c', remove], { stdio: 'pipe' });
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

  test('a full disk is an error', async () => {
    const image = createImage((root) => fs.writeFileSync(join(root, 'full'), Buffer.alloc(5 * 1024 ** 2, 1)));
    fs.writeFileSync(join(directory, 'key'), Buffer.alloc(3 * 1024 ** 2, 1));
    await expect(write(image)).rejects.toThrow(/write molly's config files to [^]*Could not allocate block/);
  });

  test('a filesystem that needs manual repair is an error that suggests a command', async () => {
    const image = createImage((root) => fs.mkdirSync(join(root, 'srv')));
    execFileSync('debugfs', ['-w', '-R', 'sif /srv mode 0100644', image], { stdio: 'pipe' });
    await expect(write(image)).rejects.toMatchObject({
      message: expect.stringContaining('RUN fsck MANUALLY') as string,
      hint: `to repair the filesystem, run on the host: e2fsck -f '${image}?offset=0'`,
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
