import type { Guest, Lab } from '../../config/lab.ts';
import type { NodesOnlyLab } from '../../config/nodes.ts';
import type { HostReaders } from '../../model/step.ts';
import type { UnmetRequirement } from '../../steps/task.ts';
import type { GuestPowerReader } from './cluster-driver.ts';
import { advise, labRestart } from '../../model/hint.ts';

/** Whether this many nodes have quorum: a majority, or one of two (two_node in votequorum(5)). */
const isQuorate = (nodes: number, total: number) => nodes * 2 > total || (total === 2 && nodes === 1);

/**
 * Whether the cluster keeps quorum if it loses this node. With auto_tie_breaker, one of two nodes has quorum only if
 * it has the lower node ID (votequorum(5)).
 */
export const keepsQuorumWithout = ({ guests, cluster }: NodesOnlyLab, node: Guest): boolean =>
  guests.length > 2 ||
  guests.some((other) => other !== node && (!cluster.auto_tie_breaker || other.nodeId < node.nodeId));

/**
 * Checks that a running cluster keeps quorum when guests are removed. Until it is reconfigured, the cluster expects
 * votes from all removed guests, even those that are off. Remaining guests only count if they are running, because
 * the others may be new.
 */
export async function checkQuorumAfterRemoval(
  readers: HostReaders,
  lab: Lab,
  { isRunning }: GuestPowerReader,
): Promise<UnmetRequirement | undefined> {
  const { leaving } = lab;
  const countRunning = async (guests: readonly Pick<Guest, 'name' | 'host'>[]) =>
    (await Promise.all(guests.map((guest) => isRunning(readers, guest)))).filter(Boolean).length;
  const [departing, remaining] = await Promise.all([countRunning(leaving), countRunning(lab.guests)]);
  const total = leaving.length + remaining;
  if (departing === 0 || isQuorate(remaining, total)) return undefined;
  const names = leaving.map(({ name }) => name).join(', ');
  return {
    message:
      `cannot remove ${names} from a running ${total}-node cluster: ` + `the remaining ${remaining} would lose quorum`,
    hint: advise('remove fewer guests at a time, or apply the change offline by running: ', labRestart),
  };
}
