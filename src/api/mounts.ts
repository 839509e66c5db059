import { mountsRun } from '../../recipes/runs/mounts.ts';
import type { Context } from '../context/context.ts';
import { askForOutsideFiles } from '../context/outside-files.ts';
import { runChapters } from '../context/run.ts';
import { quietly } from '../context/session.ts';

/**
 * Gives a running lab the mounted directories as they are now.
 * @param part `shares` concerns the next boot of containers on this machine, and `copies` all other guests
 * @throws what `runChapters` throws
 */
export async function renewMounts(context: Context, part: 'shares' | 'copies'): Promise<void> {
  if (context.lab.mounts.length === 0) return;
  const chapters = mountsRun(context.chapters(), part);
  if (chapters.length === 0) return;
  await askForOutsideFiles(context, {});
  await runChapters({ ...context, session: quietly(context.session) }, chapters, { command: 'lab up', brief: true });
}
