import { hostsRun } from '../../recipes/runs/up.ts';
import { type Context, withContext } from '../context/context.ts';
import { withPulledImages } from '../context/oci-images.ts';
import { askForOutsideFiles } from '../context/outside-files.ts';
import { rememberLab } from '../context/remember.ts';
import { type RunChoices, runChapters } from '../context/run.ts';
import { tellOfLogout } from './sandbox.ts';
import type { Session } from '../context/session.ts';
import { interruptedRestore, restoreIn } from './snapshot.ts';

/**
 * Opens a lab, and runs `work` on it. Before that, starts hosts that are off, because only they know which guests exist. Also finishes an
 * interrupted restore, because no guest may start from a disk that is only partly restored.
 * @param work gets the choices for its own run, which is brief if it follows the start of the hosts
 * @throws what `runChapters` throws
 */
export function onStartedHosts<T>(
  session: Session,
  choices: RunChoices,
  work: (context: Context, choices: RunChoices) => Promise<T>,
): Promise<T> {
  const opening = { builds: !choices.dryRun, locked: !choices.dryRun };
  const restoreAndWork = async (context: Context, later: RunChoices) => {
    const snapshot = await interruptedRestore(context);
    if (snapshot !== undefined) await restoreIn(context, snapshot, later);
    return work(context, later);
  };
  const start = async (opened: Context) => {
    await tellOfLogout(opened);
    await askForOutsideFiles(opened, choices);
    const context = await withPulledImages(opened, choices);
    if (!choices.dryRun) await rememberLab(context);
    if (choices.dryRun || !context.isOff) return restoreAndWork(context, choices);
    await runChapters(context, hostsRun(context.chapters()), { ...choices, command: 'lab up' });
    return withContext(session, (started) => restoreAndWork(started, { ...choices, brief: true }), opening);
  };
  return withContext(session, start, opening);
}
