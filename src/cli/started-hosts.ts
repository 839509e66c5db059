import { type Context, openContext } from './context.ts';
import { askForOutsideFiles } from './outside-files.ts';
import { type RunChoices, runChapters } from './run.ts';
import { interruptedRestore, restoreSnapshot } from './snapshots.ts';

/**
 * Opens a lab, and runs `work` on it. Before that, starts hosts that are off, because only they know which guests exist. Also finishes an
 * interrupted restore, because no guest may start from a disk that is only partly restored.
 * @param work gets the choices for its own run, which is brief if it follows the start of the hosts
 * @returns the exit code
 * @throws BadInput
 */
export async function onStartedHosts<T extends RunChoices>(
  options: T,
  work: (context: Context, choices: T) => Promise<number>,
) {
  const opening = { builds: !options.dryRun, locked: !options.dryRun };
  let context = await openContext(options, opening);
  await askForOutsideFiles(context, options);
  let choices = options;
  if (!options.dryRun && context.isOff) {
    const code = await runChapters(context, context.chapters(['sandbox']), options, 'lab up');
    if (code !== 0) return code;
    context = await openContext(options, opening);
    choices = { ...options, brief: true };
  }
  const snapshot = await interruptedRestore(context);
  if (snapshot === undefined) return work(context, choices);
  const code = await restoreSnapshot(context, snapshot, choices);
  return code === 0 ? work(context, choices) : code;
}
