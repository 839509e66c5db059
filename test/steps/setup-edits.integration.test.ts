import { describe, expect, test } from 'vitest';
import { append, conf, createProject, fillIn, layouts } from './template-project.ts';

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
