import { fenceTestRun } from '../../recipes/runs/fence-test.ts';
import { withContext } from '../context/context.ts';
import { type RunChoices, runChapters } from '../context/run.ts';
import type { Session } from '../context/session.ts';

/**
 * Has each guest ask the fencing host to do nothing, also if this worked before. Nobody is fenced.
 * @throws what `runChapters` throws
 */
export async function fenceTest(session: Session, choices: RunChoices = {}): Promise<void> {
  const run = { ...choices, again: true, command: 'lab fence-test' };
  await withContext(session, (context) => runChapters(context, fenceTestRun(context.chapters()), run));
}
