import type { NodesOnlyLab } from '../../../../config/nodes.ts';
import { InvalidInputError } from '../../../../model/errors.ts';

/**
 * Checks the votequorum(5) settings together, as corosync does when it starts (votequorum_readconfig in
 * exec/votequorum.c, 3.1.7 to 3.2.0). Each node has one vote, and a quorum disk has none.
 * @returns warnings about settings that corosync would ignore
 * @throws InvalidInputError if corosync would refuse to start
 */
export function checkVotequorumSettings(lab: NodesOnlyLab): readonly string[] {
  const { guests, cluster, autoTieBreakerPlace: place } = lab;
  if (!place || !cluster.auto_tie_breaker || cluster.wait_for_all || guests.length % 2 === 0) return [];
  const condition = `with an odd number of nodes (${guests.length})`;
  const fix = 'set cluster.wait_for_all to true, or remove cluster.auto_tie_breaker';
  if (!cluster.last_man_standing) return [`cluster.auto_tie_breaker has no effect ${condition}; ${fix}`];
  const message = `cluster.auto_tie_breaker: ${condition} and last_man_standing, corosync needs wait_for_all to start`;
  throw new InvalidInputError([{ place, message, hint: fix }]);
}
