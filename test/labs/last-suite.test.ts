import { expect, test } from 'vitest';
import { restoreSnapshot } from '../../src/api/snapshot.ts';
import { withLabContext } from '../../src/labs/open.ts';
import { RunFailedError } from '../../src/model/errors.ts';
import { loadLabConfig } from '../../src/labs/lab-file.ts';
import { readLastSuite, recordLastSuite } from '../../src/labs/last-suite.ts';
import { getLabJournalPath } from '../../src/labs/registry.ts';
import { createLabForExperiment } from './simulated-experiment.ts';

// The simulator cannot finish a restore. One that has only begun has already replaced what the suite left behind.
test('a state counts as the user’s own if the user restores it, but not if an experiment does', async () => {
  const { session, run, hold } = await createLabForExperiment();
  const journal = getLabJournalPath(loadLabConfig(session), session.env);
  recordLastSuite(journal, 'suite');

  await run('snapshot restore check-1 --dry-run');
  const restoreInExperiment = hold((locked) =>
    withLabContext(locked, (context) => restoreSnapshot(context, 'check-1', { yes: true })),
  );
  await expect(restoreInExperiment).rejects.toThrow(RunFailedError);
  expect(readLastSuite(journal)).toBe('suite');

  await run('snapshot restore check-1 --yes');
  expect(readLastSuite(journal)).toBeUndefined();
});
