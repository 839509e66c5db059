import { expect, test } from 'vitest';
import { wrapMessage } from '../../src/cli/layout.ts';

const terminal = { isTTY: true, columns: 40 };
const longCommand = "lab ssh molly -- 'echo complete > /var/lib/cluster-lab/bootstrap'";

test('an error wraps between words', () => {
  expect(wrapMessage('lab: the cluster failed to start, so no scenarios were run', terminal)).toBe(
    'lab: the cluster failed to start, so\n  no scenarios were run',
  );
});

test.each(['run', 'run this on dom0', 'use', 'put this line in lab.yaml'])(
  'what follows "%s:" stays in one piece, on a line of its own if necessary',
  (words) => {
    expect(wrapMessage(`  to skip, ${words}: ${longCommand}`, terminal)).toBe(
      `  to skip, ${words}:\n    ${longCommand}`,
    );
  },
);

test('a short command stays after its introduction', () => {
  expect(wrapMessage('  to apply the steps that are still missing, run: lab up', terminal)).toBe(
    '  to apply the steps that are still\n  missing, run: lab up',
  );
});

test('indented lines and piped output are not wrapped', () => {
  expect(wrapMessage(`    ${longCommand}`, terminal)).toBe(`    ${longCommand}`);
  expect(wrapMessage(longCommand, { ...terminal, isTTY: false })).toBe(longCommand);
});
