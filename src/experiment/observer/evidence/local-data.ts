import type { Host } from '../../../model/host.ts';
import { sh } from '../../../model/sh.ts';
import { runOrThrow } from '../../../util/run-or-throw.ts';
import type { TopLevelResource } from '../../clusters/inspection.ts';
import type { FailureEvidence } from '../../history/evidence.ts';
import localWrites from './local-writes.sh';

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
      kind === 'filesystem' && typeof agent === 'object' ? (agent.parameters.get('directory') ?? []) : [],
    );
  return busiest ? [{ type: 'local-data', node: node.name, directory: busiest[0], mountPoints }] : [];
}
