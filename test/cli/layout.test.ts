import { expect, test } from 'vitest';
import { wrapMessage } from '../../src/cli/layout.ts';
import { advise, verbatim } from '../../src/model/hint.ts';

const terminal = { isTTY: true, columns: 40 };
const longCommand = "lab ssh molly -- 'echo complete > /var/lib/cluster-lab/bootstrap'";

test('an error wraps between words', () => {
  expect(wrapMessage('lab: the cluster failed to start, so no scenarios were run', terminal)).toBe(
    'lab: the cluster failed to start, so\n  no scenarios were run',
  );
});

test('a command stays in one piece, on a line of its own if necessary', () => {
  expect(wrapMessage(advise('  to skip, run: ', verbatim(longCommand)), terminal)).toBe(
    `  to skip, run:\n    ${longCommand}`,
  );
});

test('a short command stays after its introduction', () => {
  expect(wrapMessage(advise('  to apply the steps that are still missing, run: ', verbatim('lab up')), terminal)).toBe(
    '  to apply the steps that are still\n  missing, run: lab up',
  );
});

test('prose never follows a command that has a line of its own', () => {
  const hint = advise('to start all of the guests again, run: ', verbatim('xl create a'), '; or wait');

  expect(wrapMessage(hint, terminal)).toBe('to start all of the guests again, run:\n    xl create a;\n  or wait');
});

test('a line with a secret is not wrapped, which could hide what marks the secret', () => {
  const line = 'the command failed: mysql --host db --password hunter2-hunter2 --batch';

  expect(wrapMessage(line, terminal)).toBe(line);
});

test('indented lines and piped output are not wrapped', () => {
  expect(wrapMessage(`    ${longCommand}`, terminal)).toBe(`    ${longCommand}`);
  expect(wrapMessage(longCommand, { ...terminal, isTTY: false })).toBe(longCommand);
});
