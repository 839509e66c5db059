import * as fs from 'node:fs';
import { expect, test } from 'vitest';
import { describeChange, isNotice } from '../../src/model/change.ts';
import { conf, createProject, fillIn } from './template-project.ts';

test('a file that is added to a directory is filled in too', async () => {
  const { converge, write, read } = createProject('{from: app, to: /etc/app}', ['sed -i s/@NAME@/molly/ etc/app/*']);
  await converge();

  write('here/app/new', 'new=@NAME@\n');
  await converge();

  expect([read(conf), read('guest/etc/app/new')]).toEqual(['name=molly\n', 'new=molly\n']);
});

test('a command that runs again gets a fresh copy of every file that it modifies', async () => {
  const entries = '{from: app/conf, to: /etc/app/conf}, {from: app/conf, to: /copy}, {from: other, to: /other}';
  const { converge, write, read } = createProject(entries, ['echo 1 >> copy', 'echo 2 | tee -a copy other', fillIn]);
  write('here/other', 'old\n');
  await converge();

  write('here/other', 'new\n');

  expect(await converge()).toEqual(['echo 1 >> copy', 'echo 2 | tee -a copy other']);
  expect([read('guest/copy'), read('guest/other')]).toEqual(['name=@NAME@\n1\n2\n', 'new\n2\n']);
});

test('a guest that 2.0.0 set up needs no changes, and a command that names a changed file is pointed out', async () => {
  const { converge, plan, write, path } = createProject('{from: app/conf, to: /etc/app/conf}', ['cat ./etc/app/conf']);
  await converge();
  fs.rmSync(path('guest/var/lib/cluster-lab/setup-edits'));
  expect(await plan()).toEqual([]);

  write('here/app/conf', 'host=@NAME@\n');

  expect((await plan()).filter(isNotice).map(describeChange)).toContainEqual(
    expect.stringMatching(/does not run again\. .*\{command: COMMAND, files: \[\/etc\/app\/conf\]\}/),
  );
});

test('a corrupt record of edits is reported', async () => {
  const { plan, write } = createProject('{from: app, to: /etc/app}', [fillIn]);

  write('guest/var/lib/cluster-lab/setup-edits', '{');

  await expect(plan()).rejects.toThrow('molly:/var/lib/cluster-lab/setup-edits is corrupt');
});
