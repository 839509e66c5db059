import { buildRecipeChapters } from '../../recipes/index.ts';
import { withRecordCreatorStep } from '../../recipes/runs/up.ts';
import type { LabContext } from '../labs/context.ts';
import { type Chapter, listChapterSteps } from '../model/step.ts';

/**
 * Builds the chapters that `lab up` runs: the place's own, then the cookbook's.
 * @throws InvalidInputError
 */
export function buildUpChapters({ lab, place, creatorFile }: LabContext): readonly Chapter[] {
  const first = place.buildHostChapters(lab);
  return withRecordCreatorStep([...first, ...buildRecipeChapters(lab, listChapterSteps(first))], creatorFile);
}
