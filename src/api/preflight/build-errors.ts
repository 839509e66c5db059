import { toInvalidInputError } from '../../config/config-errors.ts';
import { parseYamlSource } from '../../config/yaml-source.ts';
import { getDrivers } from '../../drivers/index.ts';
import { getLabFilePath } from '../../labs/find-lab.ts';
import type { LabContext } from '../../labs/open.ts';

/** @throws InvalidInputError if the hypervisor cannot build the lab that lab.yaml describes */
export function assertLabBuildable({ lab, session }: LabContext): void {
  const errors = getDrivers(lab).hypervisor.findBuildErrors?.(lab) ?? [];
  if (errors.length > 0) throw toInvalidInputError(parseYamlSource(lab.source, getLabFilePath(session.chosen)), errors);
}
