import { expect, test } from 'vitest';
import { findJournalErrorLine } from '../../../src/experiment/history/error-lines.ts';

const exitLines = 'web.service: Main process exited, code=exited, status=1/FAILURE\nFailed to start web.service - Web.';
const skippedLine =
  'web.service - Web was skipped because of an unmet condition check (ConditionFileNotEmpty=/etc/web).';

test.for([
  [`${skippedLine}\nStarted db.service - Db.`, 'ConditionFileNotEmpty'],
  ['[NOTICE] starts\n[ALERT]  cannot bind\n[ALERT] failed to start\nbye\n' + exitLines, '[ALERT] cannot bind'],
  ['failed to read a peer\nthe member has been bootstrapped\n' + exitLines, 'the member has been bootstrapped'],
  ['web.service: Failed to load environment files\nweb.service: Failed to run it', 'web.service: Failed to load env'],
  ['FATAL: the primary has gone\nFATAL: no pg_hba.conf entry', 'no pg_hba.conf entry'],
  ['Changing to the working directory failed\nweb.service: Failed at step CHDIR\n' + exitLines, 'working directory'],
] as const)('finds the relevant error line in a journal: %#', ([journal, line]) => {
  expect(findJournalErrorLine(journal)).toContain(line);
});

test.for(['Started web.service - Web.\n' + exitLines, `${skippedLine}\nStarted web.service - Web.`, 'all is well', ''])(
  'finds nothing in a journal without errors: %#',
  (journal) => {
    expect(findJournalErrorLine(journal)).toBeUndefined();
  },
);

test('quotes a running process’s repeated error rather than errors caused by the fault itself', () => {
  const repeatedLine = (second: number) =>
    `17:36:${second} INFO: following another leader because I am not allowed to promote`;
  const journal = ['FATAL: terminating connection due to administrator command', ...[10, 20, 30].map(repeatedLine)];

  expect(findJournalErrorLine(journal.join('\n'))).toBe(repeatedLine(30));
});
