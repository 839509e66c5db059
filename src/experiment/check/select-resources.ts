import { invalidInput } from '../../model/errors.ts';
import type { TopLevelResource } from '../clusters/inspection.ts';
import type { SelectedResource, CheckRun } from './check-run.ts';
import { advise, labCommand } from '../../model/hint.ts';

/**
 * Resolves the user's resource IDs. An empty list selects every resource.
 * @throws InvalidInputError if an ID is unknown or the cluster has no resources
 */
export function selectResources(
  resources: readonly TopLevelResource[],
  ids: readonly string[],
): readonly SelectedResource[] {
  const known = [...new Set(resources.flatMap((resource) => [resource, ...resource.primitives].map(({ id }) => id)))];
  if (known.length === 0) {
    const hint = advise(
      'define resources under cluster.resources in lab.yaml (see docs/guides/pacemaker-resources.md); ',
      'to test fencing only, run: ',
      labCommand('fence-test'),
    );
    throw invalidInput('lab check', 'the cluster has no user-defined resources', hint);
  }
  const unknown = ids.find((id) => !known.includes(id));
  if (unknown !== undefined)
    throw invalidInput('RESOURCE', `unknown resource "${unknown}"; available resources: ${known.join(', ')}`);
  return resources.flatMap((resource) => {
    const isFullySelected = ids.length === 0 || ids.includes(resource.id);
    const primitives = resource.primitives.flatMap(({ id }) => (isFullySelected || ids.includes(id) ? id : []));
    return isFullySelected || primitives.length > 0 ? { resource, primitives } : [];
  });
}

/**
 * Removes the resources that cannot be tested from a selection, and reports them as not tested.
 * @param skipsPackagedAgents - their bugs say nothing about the user's cluster
 */
export function selectTestableResources(
  run: CheckRun,
  selection: readonly SelectedResource[],
  skipsPackagedAgents: boolean,
): readonly SelectedResource[] {
  const skippedAgents = skipsPackagedAgents ? run.shared.policy.packagedAgentIds : [];
  return selection.flatMap(({ resource, primitives }) => {
    if (resource.skipReason === undefined)
      return { resource, primitives: primitives.filter((id) => !skippedAgents.includes(id)) };
    run.addGap(resource.id, resource.skipReason);
    return [];
  });
}
