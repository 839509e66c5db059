import type { PrimitiveResource, TopLevelResource } from '../../clusters/inspection.ts';
import type { ServiceEndpoint } from '../endpoints.ts';
import type { FailureEvidence } from '../../history/evidence.ts';
import localWrites from './local-writes.sh';
import type { Host } from '../../../model/host.ts';
import { runOrThrow } from '../../../util/run-or-throw.ts';
import { sh } from '../../../model/sh.ts';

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

/**
 * Finds the directory on a node's own disk in which the most files have changed. Data there does not fail over.
 * @param since - in epoch milliseconds
 * @throws LabError
 */
export async function readLocalDataEvidence(
  node: Host,
  resources: readonly TopLevelResource[],
  since: number,
): Promise<readonly FailureEvidence[]> {
  const { stdout } = await runOrThrow(node, sh(localWrites, String(Math.floor(since / 1000))));
  const counts = new Map<string, number>();
  for (const path of stdout.match(/.+/g) ?? []) counts.set(path, (counts.get(path) ?? 0) + 1);
  const [busiest] = [...counts].toSorted(([, a], [, b]) => b - a);
  const mountPoints = resources
    .flatMap(({ primitives }) => primitives)
    .flatMap(({ kind, agent }) =>
      kind === 'filesystem' && typeof agent === 'object' ? (agent.parameters().get('directory') ?? []) : [],
    );
  return busiest ? [{ type: 'local-data', node: node.name, directory: busiest[0], mountPoints }] : [];
}
