import type { NodesOnlyLab } from '../../src/config/nodes.ts';
import { ensureNodesRejoined } from '../../src/drivers/clusters/pacemaker/cluster/rejoin.ts';
import { chapterIds, hostsChapterId } from '../../src/model/ids.ts';
import { type Chapter, type Step, listChapterSteps } from '../../src/model/step.ts';
import { chapter } from '../../src/steps/chapter.ts';

/* Subsets of `lab up` that other commands run, selected by chapter and by step purpose. */

/** Filters each chapter's steps and drops the chapters that end up empty. */
const filterSteps = (chapters: readonly Chapter[], predicate: (step: Step) => boolean): readonly Chapter[] =>
  chapters
    .map(({ id, title, steps }) => ({ id, title, steps: steps.filter(predicate) }))
    .filter(({ steps }) => steps.length > 0);

/** Selects the steps that refresh mounted directories, if the lab has any. */
export const selectMountChapters = (chapters: readonly Chapter[], part: 'shares' | 'copies'): readonly Chapter[] =>
  filterSteps(chapters, ({ purpose }) => purpose === part);

/**
 * Selects the steps that boot the guests and start the fence daemon and the cluster. Steps that apply lab.yaml are
 * excluded, because restored guests must stay as they were saved.
 * @param withResources - whether to also copy mounted directories, wait for the user's resources or service, and
 *   clear their failures
 */
export const selectRestartChapters = (chapters: readonly Chapter[], withResources = true): readonly Chapter[] =>
  filterSteps(chapters, ({ purpose, recipe }) => {
    if (purpose === 'lab-file') return false;
    if (purpose === 'copies' || purpose === 'service' || recipe === 'resources') return withResources;
    return purpose === 'boot' || recipe === '7' || recipe === '9';
  });

/**
 * Builds the steps that bring fenced guests back into a user-managed cluster. The rest of `lab up` is excluded
 * because it would replace that cluster with lab's own.
 */
export function buildRejoinSteps(lab: NodesOnlyLab, chapters: readonly Chapter[]): readonly Step[] {
  const isStartupStep = ({ purpose, recipe }: Step) =>
    purpose === 'faults' || purpose === 'boot' || recipe === hostsChapterId || recipe === '7';
  const startupSteps = listChapterSteps(filterSteps(chapters, isStartupStep));
  const rejoin = chapter('9', '', ({ on }) => on(lab.firstHost.name).step('rejoin', ensureNodesRejoined(lab)));
  return [...startupSteps, ...rejoin(startupSteps).steps];
}

/** Drops the final verdict of `lab up`, for a command that judges the cluster itself. */
export const omitHealthChapter = (chapters: readonly Chapter[]): readonly Chapter[] =>
  chapters.filter(({ id }) => id !== chapterIds.health);
