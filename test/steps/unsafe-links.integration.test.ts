import * as fs from 'node:fs';
import { dirname } from 'node:path';
import { describe, expect, test } from 'vitest';
import { applyChange } from '../../src/engine/apply.ts';
import { expandChanges } from '../../src/engine/expand.ts';
import { localChannel } from '../../src/hosts/channel.ts';
import { ShellHost } from '../../src/hosts/shell-host.ts';
import { createLocalGuest, createLocalGuestFixture } from './local-guest.ts';

/* Root's writes through an unprivileged user's symlink. guest-disk-tests.ts covers stopped guests. */

const app = 65_534;
const refusal = /home\/app\/conf is a symlink that belongs to user nobody, but it leads to .*\/etc\/cron.d,/;

/** Creates a guest with root's /etc/cron.d, and the user's /home/app and /srv/app. */
function createGuest(yaml = '') {
  const fixture = createLocalGuestFixture(yaml);
  const at = (path: string) => fixture.path(`guest${path}`);
  fixture.write('here/home/app/conf/app.conf', 'new');
  fixture.write('guest/etc/cron.d/app.conf', 'old');
  for (const path of ['/home/app', '/srv/app']) {
    fs.mkdirSync(at(path), { recursive: true });
    fs.chownSync(at(path), app, app);
  }
  const link = (path: string, target: string, owner = app) => {
    fs.mkdirSync(dirname(at(path)), { recursive: true });
    fs.symlinkSync(target, at(path));
    fs.lchownSync(at(path), owner, owner);
  };
  const expectUntouched = () => {
    expect(fs.readdirSync(at('/etc/cron.d'))).toEqual(['app.conf']);
    expect(fixture.read('guest/etc/cron.d/app.conf')).toBe('old');
  };
  return { ...fixture, at, link, expectUntouched };
}

describe.for([
  ['a file', '{from: home/app/conf/app.conf, to: /home/app/conf/app.conf}', 'app.conf'],
  ['a file in a new directory', '{from: home/app/conf/app.conf, to: /home/app/conf/a/app.conf}', 'a/app.conf'],
  ['a directory', '{from: home/app/conf, to: /home/app/conf}', 'app.conf'],
  ['a directory above the link', '{from: home, to: /home}', 'app.conf'],
] as const)('setup.files with %s', ([, entry, result]) => {
  const yaml = `setup: {files: [${entry}]}`;

  test('is refused in the plan if the user’s symlink leads to root’s directory', async () => {
    const { link, at, plan } = createGuest(yaml);
    link('/home/app/conf', at('/etc/cron.d'));

    await expect(plan()).rejects.toThrow(refusal);
  });

  test.for([
    ['the user’s symlink to the user’s directory', app, '/srv/app'],
    ['root’s symlink', 0, '/etc/cron.d'],
  ] as const)('follows %s', async ([, owner, target]) => {
    const { link, up, read } = createGuest(yaml);
    link('/home/app/conf', `../..${target}`, owner);

    await up();

    expect(read(`guest${target}/${result}`)).toBe('new');
  });
});

test('the user’s symlink is also found behind root’s', async () => {
  const { link, plan } = createGuest('setup: {files: [{from: home/app/conf/app.conf, to: /opt/conf/app.conf}]}');
  link('/home/app/conf', '../../etc/cron.d');
  link('/opt/conf', '../home/app/conf', 0);

  await expect(plan()).rejects.toThrow(refusal);
});

test('a mount point is refused too', async () => {
  const { link, plan } = createGuest('mounts: [{from: home, to: /home/app/conf}]');
  link('/home/app/conf', '../../etc/cron.d');

  await expect(plan()).rejects.toThrow(refusal);
});

describe('a symlink that appears after the plan', () => {
  test('does not redirect a file', async () => {
    const { link, at, expectUntouched } = createGuest();
    const guest = new ShellHost('molly', async () => localChannel);
    guest.trustsOtherUsers = true;
    link('/home/app/conf', '../../etc/cron.d');

    await expect(guest.writeFile(at('/home/app/conf/a/b'), Buffer.from('new'), 0o644)).rejects.toThrow(refusal);

    expectUntouched();
  });

  test('does not redirect a directory', async () => {
    const { link, at, plan, expectUntouched } = createGuest('setup: {files: [{from: home, to: /home/app/conf}]}');
    const [upload] = expandChanges(await plan());
    link('/home/app/conf', '../../etc/cron.d');

    await expect(upload && applyChange(upload, createLocalGuest(at('')), () => {})).rejects.toThrow(refusal);

    expectUntouched();
  });
});
