import * as fs from 'node:fs';
import { describe, expect, test } from 'vitest';
import { findManualEditOverwrites } from '../../src/model/change.ts';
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

describe.each(layouts)('a run that fills in $layout', ({ entry }) => {
  test.each([
    ['on a new guest', undefined, 'name=molly\nmore\n'],
    ['after the source has changed', ['here/app/conf', 'host=@NAME@\n'], 'host=molly\nmore\n'],
  ] as const)('resumes after a kill at any change %s', async (_, edit, expected) => {
    for (let count = 1, total = Infinity; count < total; count++) {
      const { converge, up, write, read } = createProject(entry, [fillIn, append]);
      if (edit) {
        await converge();
        write(edit[0], edit[1]);
      }
      total = (await up(count)).length;

      await converge();

      expect(read(conf), `killed after change ${count}`).toBe(expected);
    }
  });
});
