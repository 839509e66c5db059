import { getPrimaryGuest } from '../../config/lab.ts';
import { emitNotice } from '../../labs/session.ts';
import { getDrivers } from '../../drivers/index.ts';
import { startRecording } from './recording.ts';
import type { Testbed } from './run-experiment.ts';
import { prepareTestEnvironment } from '../programs/test-environment.ts';
import { startCpuPressureMeter } from '../observer/cpu-pressure.ts';
import { canRunInContainers } from '../../drivers/driver-selection.ts';
import type { LabContext } from '../../labs/context.ts';
import { advise, labCommand } from '../../model/hint.ts';

/** Creates a testbed from a lab in its current state. The context must stay open until the experiment ends. */
export const createTestbed = (context: LabContext): Testbed => ({
  record: (name) => startRecording(context, name),
  environment: () => prepareTestEnvironment(context),
  startCpuPressureMeter: () => startCpuPressureMeter(context),
  signal: context.session.signal,
});

/**
 * Warns that tests on emulated guests may miss race conditions.
 * @returns whether the guests are emulated
 */
export async function warnIfEmulated({ session, lab, hosts }: LabContext): Promise<boolean> {
  const accelerator = await getDrivers(lab).hypervisor.accelerator?.(hosts.host(getPrimaryGuest(lab).host), lab);
  if (accelerator !== 'emulation') return false;
  const hint = advise(
    'to create a new lab with containers, which run at native speed, run: ',
    labCommand('up', '--hypervisor', 'container'),
  );
  const warning = 'the guests are running under slow software emulation, so tests may miss race conditions';
  emitNotice(session, canRunInContainers(lab) ? advise(`${warning}\n  `, hint) : warning);
  return true;
}
