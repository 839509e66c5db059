import type { Lab } from '../../../../config/lab.ts';
import { command } from '../../../../model/change.ts';
import type { HostName } from '../../../../model/host.ts';
import type { Task } from '../../../../model/step.ts';
import { task } from '../../../../steps/task.ts';
import type { FenceAgent } from '../../../fencing/fencing-driver.ts';
import { initialCibFile, readCibFile, renderInitialCib } from '../cib.ts';
import { renderFencingCibConfig } from '../resource-file/desired-resources.ts';

/**
 * Presets the fencing properties on a node that has never run Pacemaker. This starts the fencing resources one
 * second sooner, because the controller sleeps for a second whenever these properties change.
 */
export function ensureInitialCib(on: HostName, lab: Lab, agents: readonly FenceAgent[]): Task {
  const input = `${renderInitialCib('fencing', renderFencingCibConfig(lab, agents))}\n`;
  // dd(1) preserves the file's owner, which Pacemaker checks.
  const write = command(['dd', `of=${initialCibFile.path}`], { input, why: `write ${initialCibFile.path}` });
  const title = `Set the initial fencing properties on ${on}`;
  return task({ title, expectedChanges: [write] }, async ({ host }) =>
    (await readCibFile(host))?.trim() === initialCibFile.text ? [write] : [],
  );
}
