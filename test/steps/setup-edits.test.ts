import * as fs from 'node:fs';
import { describe, expect, test } from 'vitest';
import { describeChange, findManualEditOverwrites, isNotice } from '../../src/model/change.ts';
import { append, conf, createProject, fillIn, layouts, unrelated } from './template-project.ts';

describe.each(layouts)('setup.run modifies $layout from setup.files', ({ entry }) => {
  test.each([
    fillIn,
    append,
    'chmod 600 etc/app/conf',
    'chown "$(id -u)" etc/app/conf',
    'mv etc/app/conf moved',
    'rm -r etc/app',
  ])('`%s` runs once, and again when the source changes', async (edit) => {
    const { converge, write } = createProject(entry, [edit, unrelated]);
    expect(await converge()).toEqual([edit, unrelated]);

    write('here/app/conf', 'host=@NAME@\n');

    expect(await converge()).toEqual([edit]);
  });

  test('a template is filled in even if its first version had no placeholder', async () => {
    const { converge, write, read } = createProject(entry, [fillIn]);
    write('here/app/conf', 'plain\n');
    await converge();

    write('here/app/conf', 'host=@NAME@\n');
    await converge();

    expect(read(conf)).toBe('host=molly\n');
  });

  test('a manual edit needs approval, after which the commands run again', async () => {
    const { converge, write, read, up } = createProject(entry, [fillIn, append]);
    await converge();
    write(conf, 'edited\n');

    const changes = await up();

    expect(findManualEditOverwrites(changes)).toMatchObject([{ manualEdit: { file: 'molly:/etc/app/conf' } }]);
    expect(read(conf)).toBe('name=molly\nmore\n');
    expect(await converge()).toEqual([]);
  });

  test.each([
    ['edited', [fillIn.replace('molly', 'other'), append], 'name=other\nmore\n'],
    ['removed', [fillIn], 'name=molly\n'],
    ['added', [fillIn, append, 'echo last >> etc/app/conf'], 'name=molly\nmore\nlast\n'],
  ])('after a command is %s, the file is as on a new guest', async (_, commands, expected) => {
    const { converge, read, setCommands } = createProject(entry, [fillIn, append]);
    await converge();

    setCommands(commands);
    await converge();

    expect(read(conf)).toBe(expected);
  });

  test('a command that fails after its edit starts again from the source, without a backup', async () => {
    const { converge, up, write, read, path } = createProject(entry, [fillIn, `${append} && test -e ready`]);
    await expect(up()).rejects.toThrow('exit code 1');

    write('guest/ready', '');
    await converge();

    expect(read(conf)).toBe('name=molly\nmore\n');
    expect(fs.readdirSync(path('guest/etc/app'))).toEqual(['conf']);
  });

  test('a manual edit after a failed command needs approval', async () => {
    const { up, plan, write } = createProject(entry, [`${fillIn} && false`]);
    await expect(up()).rejects.toThrow('exit code 1');

    write(conf, 'edited\n');

    expect(findManualEditOverwrites(await plan())).toHaveLength(1);
  });
});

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
