import type { Chapter, Node } from '../../src/model/step.ts';

/** Whether a step copies the mounted directories into a guest. */
export const copiesMounts = ({ id }: Pick<Node, 'id'>): boolean => id.startsWith('6.mounts-');

/** Whether a step gives a box the mounted directories. */
const sharesMounts = ({ id }: Pick<Node, 'id'>): boolean => id.startsWith('sandbox.mounts');

/** One of these two kinds of steps alone. Empty if the lab has none of them. */
export const mountsRun = (chapters: readonly Chapter[], part: 'shares' | 'copies'): readonly Chapter[] =>
  chapters
    .map((chapter) => ({ ...chapter, nodes: chapter.nodes.filter(part === 'shares' ? sharesMounts : copiesMounts) }))
    .filter(({ nodes }) => nodes.length > 0);
