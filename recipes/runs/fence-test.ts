import type { Chapter, Trial } from '../../src/model/step.ts';
import { chosenChapters } from './up.ts';

/** `lab fence-test`: chapter 8 alone. */
export const fenceTestRun = (chapters: readonly Chapter[]): readonly Chapter[] => chosenChapters(chapters, ['8']);

/** Whether a trial belongs to the fencing test. If it fails, the doctor can find the cause. */
export const testsFencing = ({ id }: Trial): boolean => id.startsWith('8.');
