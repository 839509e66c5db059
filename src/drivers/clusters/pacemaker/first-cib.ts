import type { Lab } from '../../../config/lab.ts';
import { command, textOf } from '../../../model/change.ts';
import type { Step } from '../../../model/step.ts';
import { type Slot, step } from '../../../steps/step.ts';
import type { FenceAgent } from '../../fencing/fencing-driver.ts';
import { cibFile, withPropertiesOf } from './cib.ts';
import { wantedFencing } from './wanted-resources.ts';

/**
 * Gives a node that has never run Pacemaker the cluster properties for fencing. The fencing resources then start a
 * second earlier, because Pacemaker's controller sleeps for a second after a change of these properties.
 */
export function firstCib(slot: Slot, lab: Lab, agents: readonly FenceAgent[]): Step {
  const input = `${withPropertiesOf('fencing', wantedFencing(lab, agents))}\n`;
  // dd(1) keeps the owner of the file, which Pacemaker demands.
  const write = command(['dd', `of=${cibFile.path}`], { input, why: `write ${cibFile.path}` });
  const title = `Give ${slot.on} the cluster properties for fencing`;
  return step({ ...slot, title, foreseen: [write] }, async ({ host }) =>
    textOf(await host.readFile(cibFile.path))?.trim() === cibFile.text ? [write] : [],
  );
}
