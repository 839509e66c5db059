import { driversFor } from '../../src/drivers/index.ts';
import type { LabOfNodes } from '../../src/config/nodes.ts';
import type { Chapter, Node } from '../../src/model/step.ts';
import { endOfFaults } from '../ids.ts';

/**
 * The steps that bring fenced guests back into a cluster that people made.
 * The other steps of `lab up` are left out, because they would put lab's own cluster in its place.
 */
export function rejoinRun(lab: LabOfNodes, chapters: readonly Chapter[]): readonly Node[] {
  const starts = ({ id }: Node) => id === endOfFaults || /^(sandbox\.|6\.boot-|7\.)/.test(id);
  const started = chapters.flatMap(({ nodes }) => nodes).filter(starts);
  const rejoin = driversFor(lab).cluster.rejoin?.({ id: '9.rejoin', on: lab.firstHost.name, after: started }, lab);
  return rejoin ? [...started, rejoin] : started;
}
