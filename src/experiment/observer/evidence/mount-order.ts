import type { PrimitiveResource, TopLevelResource } from '../../clusters/inspection.ts';
import type { ServiceEndpoint } from '../endpoints.ts';
import type { FailureEvidence } from '../../history/evidence.ts';

/** An endpoint is named after its unit if it has one, and otherwise after its primitive. */
const runsServer = ({ id, agent }: PrimitiveResource, { server }: ServiceEndpoint) =>
  id === server || (typeof agent === 'object' && agent.unit === `${server}.service`);

/**
 * Finds the groups in which clients can reach a server while one of its filesystems is not mounted. A group starts its
 * members in order, and stops them in reverse (Pacemaker Explained, "Groups").
 */
export function findMountOrderEvidence(
  resources: readonly TopLevelResource[],
  endpoints: readonly ServiceEndpoint[],
): readonly FailureEvidence[] {
  return resources.flatMap(({ id: group, primitives }): readonly FailureEvidence[] => {
    const server = primitives.find((member) => endpoints.some((endpoint) => runsServer(member, endpoint)));
    const reachableFrom = primitives.findLastIndex((member) => member === server || member.kind === 'virtual-ip');
    const filesystem = primitives.slice(reachableFrom + 1).find(({ kind }) => kind === 'filesystem');
    if (!server || !filesystem) return [];
    const order = `${server.id} precedes ${filesystem.id} in group ${group}`;
    return [{ type: 'cluster', detail: `${order}, so it serves clients while that filesystem is not mounted` }];
  });
}
