import type { LabOfNodes } from '../../src/config/nodes.ts';
import { rejoined } from '../../src/drivers/clusters/pacemaker/rejoin.ts';
import { type Chapter, type Step, stepsOf } from '../../src/model/step.ts';
import { chapter } from '../../src/steps/chapter.ts';

/* Other commands run parts of `lab up`. They choose them by chapter, and by the purpose of a step. */

/** The chapters, with only some of their steps. */
const only = (chapters: readonly Chapter[], isWanted: (step: Step) => boolean): readonly Chapter[] =>
  chapters
    .map(({ id, title, steps }) => ({ id, title, steps: steps.filter(isWanted) }))
    .filter(({ steps }) => steps.length > 0);

/** The steps that renew the mounted directories. Empty if the lab has none of them. */
export const mountsRun = (chapters: readonly Chapter[], part: 'shares' | 'copies'): readonly Chapter[] =>
  only(chapters, ({ purpose }) => purpose === part);

/**
 * Boots the guests, and starts the fencing daemon and the cluster.
 * It does not follow lab.yaml, because restored guests must be as they were saved.
 * @param withResources whether to copy the mounted directories, to wait for the user's resources or service, and
 * to clear their failures
 */
export const restartRun = (chapters: readonly Chapter[], withResources = true): readonly Chapter[] =>
  only(chapters, ({ purpose, recipe }) => {
    if (purpose === 'lab-file') return false;
    if (purpose === 'copies' || purpose === 'service' || recipe === 'resources') return withResources;
    return purpose === 'boot' || recipe === '7' || recipe === '9';
  });

/**
 * Brings fenced guests back into a cluster that people made.
 * The other steps of `lab up` are left out, because they would put lab's own cluster in its place.
 */
export function rejoinRun(lab: LabOfNodes, chapters: readonly Chapter[]): readonly Step[] {
  const starts = ({ purpose, recipe }: Step) =>
    purpose === 'faults' || purpose === 'boot' || recipe === 'sandbox' || recipe === '7';
  const started = stepsOf(only(chapters, starts));
  const rejoin = chapter('9', '', ({ on }) => on(lab.firstHost.name).step('rejoin', rejoined(lab)));
  return [...started, ...rejoin(started).steps];
}
