import { isBridgeManaged, type LabOnHost } from '../../src/config/lab.ts';
import { getDrivers } from '../../src/drivers/index.ts';
import type { Task } from '../../src/model/step.ts';
import { ensureHostPackages } from '../0-prerequisites.ts';
import { requireBlockDevices, requireMemoryAfterRestart } from './capacity.ts';
import { requireImageSources } from './image-sources.ts';
import { ensureHostBridge } from './networks.ts';
import { canRunInContainers } from '../../src/drivers/driver-selection.ts';

/**
 * Lists the checks for things that the host must already provide. The preflight runs them before it suggests stopping
 * or destroying a lab, so that nobody does so for a lab.yaml that cannot run.
 * @param runningMiB - the memory of the guests that are running on the host
 */
export function listHostRequirements(
  lab: LabOnHost,
  { isRebuild, runningMiB }: { readonly isRebuild: boolean; readonly runningMiB: number },
): readonly Task[] {
  const unmanagedNetworks = lab.networks.filter((network) => !isBridgeManaged(lab, network));
  return [
    getDrivers(lab).hypervisor.ensureHostReady(lab.host.name, canRunInContainers(lab)),
    ensureHostPackages(lab),
    requireBlockDevices(lab),
    requireImageSources(lab, { isRebuild }),
    requireMemoryAfterRestart(lab, runningMiB),
    ...unmanagedNetworks.map((network) => ensureHostBridge(lab, network)),
  ];
}
