import type { Lab } from '../../src/config/lab.ts';
import type { Change } from '../../src/model/change.ts';
import { invalidInput } from '../../src/model/errors.ts';
import type { HostName } from '../../src/model/host.ts';
import { type Chapter, type Step, listChapterSteps, type Task } from '../../src/model/step.ts';
import { chapter } from '../../src/steps/chapter.ts';
import { task } from '../../src/steps/task.ts';
import { partialClusterChapter } from './partial-cluster.ts';
import { hostsChapterId } from '../../src/model/ids.ts';

/* Functions that extend or select from the full list of chapters that `lab up` runs. */

/** Appends the step that records the lab's creator to chapter 0, which creates the directory for that record. */
export function withRecordCreatorStep(
  chapters: readonly Chapter[],
  creator: { readonly on: HostName } & Pick<Task, 'plan'>,
) {
  const recordCreator = task({ title: 'Record who created the lab' }, (readers) => creator.plan(readers));
  const extraChapter = chapter('0', '', ({ on }) => on(creator.on).step('maker', recordCreator));
  return chapters.map((candidate) =>
    candidate.id === '0'
      ? { ...candidate, steps: [...candidate.steps, ...extraChapter(candidate.steps).steps] }
      : candidate,
  );
}

/**
 * Returns the chapters requested with `lab up --only`, or all of them if `only` is undefined.
 * @throws InvalidInputError if an ID is unknown
 */
export function selectChaptersById(chapters: readonly Chapter[], only?: readonly string[]): readonly Chapter[] {
  if (!only) return chapters;
  const ids = chapters.map(({ id }) => id);
  const unknown = only.find((id) => !ids.includes(id));
  // Chapter 5 copies the fencing key to the guests, so also run the chapters that check that this lab owns it.
  const checksKeyOwner = ({ steps }: Chapter) =>
    only.includes('5') && steps.some(({ purpose }) => purpose === 'fencing-key');
  // Chapters 4 and 6 add ownership markers to a guest, after which adoption would neither stop it nor back it up.
  const adopts = ({ id }: Chapter) => id === 'adopt' && (only.includes('4') || only.includes('6'));
  const isNeeded = (chapter: Chapter) => only.includes(chapter.id) || checksKeyOwner(chapter) || adopts(chapter);
  if (unknown === undefined) return chapters.filter(isNeeded);
  const titles = chapters.map(({ id, title }) => `${id}: ${title}`).join('\n  ');
  throw invalidInput('--only', `unknown chapter "${unknown}"; available chapters: ${ids.join(', ')}`, titles);
}

/** Returns the selected chapters' steps and their transitive dependencies, in chapter order. */
export function listStepsWithDependencies(chapters: readonly Chapter[], selected: readonly Chapter[]): readonly Step[] {
  const steps = new Set(listChapterSteps(selected));
  // Iterating over a Set also visits the entries added along the way.
  for (const step of steps) {
    for (const dependency of step.after) steps.add(dependency);
  }
  return listChapterSteps(chapters).filter((step) => steps.has(step));
}

/**
 * Returns the IDs of the chapters that must be applied before the selected ones.
 * @param outstanding - the dependencies that are not up to date, with their changes
 */
export function findPrerequisiteChapterIds(
  chapters: readonly Chapter[],
  selected: readonly Chapter[],
  outstanding: ReadonlyMap<Step, readonly Change[]>,
) {
  // From chapter 0, only the state directory and any bridge to be created are needed, from chapter 5 on.
  const needsHost = selected.some(({ id }) => ![hostsChapterId, '1', '2', '3', '4'].includes(id));
  const preparesHost = (step: Step) =>
    step.purpose === 'directory' ||
    outstanding.get(step)?.some((change) => 'creates' in change && change.creates !== undefined);
  const isNeeded = ({ steps }: Chapter) =>
    steps.some((step) => outstanding.has(step) && (step.recipe !== '0' || (needsHost && preparesHost(step))));
  return chapters.filter((candidate) => !selected.includes(candidate) && isNeeded(candidate)).map(({ id }) => id);
}

/** The chapters that start a stopped sandbox and its fence daemon before a restore. */
export const preRestoreChapterIds: readonly string[] = [hostsChapterId, '7'];

/**
 * Builds the chapters for `lab up --without`.
 * @throws InvalidInputError
 */
export function buildPartialClusterChapters(
  lab: Lab,
  chapters: readonly Chapter[],
  names: readonly string[],
): readonly Chapter[] {
  // Start the fence daemon first, because the cluster fences absent guests before it uses the shared disk.
  const fencing = selectChaptersById(chapters, ['7']);
  return [...fencing, partialClusterChapter(listChapterSteps(fencing), lab, names)];
}
