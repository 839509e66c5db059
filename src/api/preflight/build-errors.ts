import { toInvalidInputError } from '../../config/config-errors.ts';
import { getDrivers } from '../../drivers/index.ts';
import type { LabContext } from '../../labs/context.ts';

/** @throws InvalidInputError if the hypervisor cannot build the lab that lab.yaml describes */
export function assertLabBuildable({ lab }: LabContext): void {
  const errors = getDrivers(lab).hypervisor.findBuildErrors?.(lab) ?? [];
  if (errors.length > 0) throw toInvalidInputError(lab.getFile().yaml, errors);
}
