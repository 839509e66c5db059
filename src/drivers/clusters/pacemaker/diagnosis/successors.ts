import type { HostReader } from '../../../../model/host.ts';
import { filterAsync } from '../../../../util/async-arrays.ts';
import { parseSimulatedState } from '../crm-mon.ts';
import type { ReplicaReadiness, UnreadyClone } from './replicas.ts';

/* Finds the replicas that can take over although their agent has given them no promotion score. */

type Node = Pick<HostReader, 'read'>;

/** Returns the nodes that the scheduler would promote if the primary's node left, as a constraint may ask. */
async function readScheduledSuccessors(node: Node, { primary, primitives }: UnreadyClone): Promise<readonly string[]> {
  const argv = ['crm_simulate', '--live-check', '--simulate', '--output-as=xml', `--node-down=${primary}`] as const;
  const promoted = parseSimulatedState((await node.read(argv)).stdout)?.promoted;
  return [...new Set(primitives.flatMap((id) => promoted?.get(id) ?? []))].filter((name) => name !== primary);
}

/** In async mode with more than two nodes, pgsql bars every replica, and records which ones are streaming. */
async function readPgsqlCandidates(node: Node, id: string, replicas: readonly string[]): Promise<readonly string[]> {
  const mode = await node.read(['crm_resource', '--resource', id, '--get-parameter', 'rep_mode']);
  if (mode.stdout.trim() !== 'async') return [];
  return filterAsync(replicas, async (replica) => {
    const status = await node.read([
      'crm_attribute',
      '--query',
      '--quiet',
      '--node',
      replica,
      '--name',
      `${id}-data-status`,
    ]);
    return status.stdout.trim() === 'STREAMING|ASYNC';
  });
}

/**
 * Returns the replicas among which the agent will elect a primary once the current one has failed. Two of ClusterLabs'
 * agents work this way, because only then can they compare the replicas' logs: see `attempt_to_set_master` in
 * mariadb, and `control_slave_status` and `have_master_right` in pgsql (resource-agents 4).
 */
async function readElectionCandidates(node: Node, clone: UnreadyClone): Promise<readonly string[]> {
  const { agents, primitives, replicas } = clone;
  if (agents.includes('ocf:heartbeat:mariadb')) return replicas;
  if (!agents.includes('ocf:heartbeat:pgsql')) return [];
  return (await Promise.all(primitives.map((id) => readPgsqlCandidates(node, id, replicas)))).flat();
}

/**
 * Adds the replicas that can take over without a score. Runs no command if all clones are ready, and does not affect
 * the cluster. A clone stays unready if a query fails.
 */
export async function addUnscoredSuccessors<State extends ReplicaReadiness>(node: Node, state: State): Promise<State> {
  const promotionCandidates = new Map(state.promotionCandidates);
  const unreadyClones: UnreadyClone[] = [];
  for (const clone of state.unreadyClones) {
    const elected = await readElectionCandidates(node, clone);
    const successors = elected.length > 0 ? elected : await readScheduledSuccessors(node, clone);
    if (successors.length === 0) {
      unreadyClones.push(clone);
      continue;
    }
    for (const id of clone.primitives)
      promotionCandidates.set(id, [...(promotionCandidates.get(id) ?? []), ...successors]);
  }
  return { ...state, promotionCandidates, unreadyClones };
}
