import type { Lab } from '../../config/lab.ts';
import { invalidInput } from '../../model/errors.ts';
import { joinWithAnd } from '../../util/text.ts';
import { advise, labCommand } from '../../model/hint.ts';

/**
 * Refuses a lab that would fail halfway, because it needs daemons or scripts that the simulator cannot run.
 * @throws InvalidInputError
 */
export function assertSimulatorCanBuild({ fencing, cluster, mounts }: Lab): void {
  const unsupported = [
    ...fencing.device.filter((device) => device !== 'xvm').map((device) => `the ${device} fence device`),
    ...(fencing.agent === undefined ? [] : ['fencing.agent']),
    ...(cluster.health === undefined ? [] : ['cluster.health']),
    ...(mounts.length === 0 ? [] : ['mounts']),
  ];
  if (unsupported.length === 0) return;
  throw invalidInput(
    'lab.yaml',
    `a simulated host does not support ${joinWithAnd(unsupported)}`,
    advise(
      'preview the lab with --dry-run or, to create it with real guests, run: ',
      labCommand('up', '--host', 'sandbox'),
    ),
  );
}
