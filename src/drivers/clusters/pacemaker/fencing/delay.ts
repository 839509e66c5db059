import type { Guest, Lab } from '../../../../config/lab.ts';
import type { FenceAgent } from '../../../fencing/fencing-driver.ts';

/*
 * When a two-node cluster is partitioned, each node tries to fence the other. The device that targets the first
 * node waits long enough for the second node to be fenced, so the first node wins the race.
 */

/** How many times longer fencing takes with emulated VMs than with containers. */
const vmDelayScale = 5;

/** Returns how long this agent's device waits before fencing a node. */
export function getFenceDelaySeconds(
  { guests, guestCapabilities }: Lab,
  agent: FenceAgent,
  node: Pick<Guest, 'name'>,
): number {
  if (guests.length !== 2 || node.name !== guests[0]?.name) return 0;
  return agent.typicalSeconds * (guestCapabilities.mayStall ? vmDelayScale : 1);
}

/** Renders a pcmk_delay_base value. It includes the node, because Pacemaker 2.1.5 logs an error otherwise. */
export const renderDelayBase = (node: string, seconds: number): string => `${node}:${seconds}s`;

/** Strips the node names from a pcmk_delay_base value: `molly:2s` becomes `2s`. */
export const stripDelayNodeNames = (value = ''): string => value.replace(/[^:;\s]*:/g, '');

/** Returns a fencing resource's timeouts by operation, in seconds: the agent's timeout plus a 40 s margin. */
export function getFenceOperationTimeouts({ timeout, slowStart }: FenceAgent): Readonly<Record<string, number>> {
  const seconds = timeout + 40;
  return { ...(slowStart && { start: seconds }), monitor: seconds };
}
