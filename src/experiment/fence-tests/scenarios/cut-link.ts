import type { Lab } from '../../../config/lab.ts';
import { getTokenTimeoutMs } from '../../../config/token-timeout.ts';
import { pollIgnoringFailures } from '../../../util/poll.ts';
import { getClusterTestAdapter } from '../../clusters/index.ts';
import { AnomalyError } from '../../run/experiment.ts';
import {
  createFenceTestInputError,
  buildPartitionCommands,
  type FenceScenario,
  pickVictimAndSurvivor,
} from '../fence-scenario.ts';
import { assertFenceOutcome } from '../fence-outcome.ts';
import { clusterReactionTimeoutMs, type FenceTestObserver } from '../fence-test-observer.ts';

/**
 * Creates the `--cut-link NETWORK` scenario, which cuts one redundant cluster link. No guest should be fenced.
 * @throws InvalidInputError
 */
export function createCutLinkScenario(lab: Lab, network: string): FenceScenario {
  const links = lab.networks.filter(({ cluster }) => cluster).map(({ name }) => name);
  if (links.length < 2)
    throw createFenceTestInputError(
      '--cut-link requires redundant cluster links, but the cluster has only one',
      'use --partition to cut the only link, or add a second cluster network under "networks" in lab.yaml',
    );
  if (!links.includes(network))
    throw createFenceTestInputError(
      `network "${network}" is not a cluster link`,
      `available cluster links: ${links.join(', ')}`,
    );
  const name = `cut-link-${network}`;
  const all = lab.guests.map((guest) => guest.name).join(',');
  // Both groups contain every guest, so each guest is isolated from all others on this network.
  const cut = buildPartitionCommands(lab, name, [all, all], { network });
  return {
    name,
    title: `Cut cluster link ${network}`,
    message: `block traffic between the guests on ${network}; the cluster must keep running without fencing a node`,
    survivor: pickVictimAndSurvivor(lab).survivor,
    injectCommands: cut.inject,
    run: (observer) =>
      observer.withFault(cut, async () => {
        await assertLinkLossDetected(observer);
        // A node is declared lost after the token and consensus timeouts, which add up to 2.2 × token.
        await assertFenceOutcome(observer, [], 3 * getTokenTimeoutMs(lab));
      }),
  };
}

/**
 * Waits for the cluster to detect the link failure. Otherwise the test would prove nothing.
 * @throws AnomalyError
 */
async function assertLinkLossDetected(observer: FenceTestObserver): Promise<void> {
  const { name } = observer.survivor;
  const { hasLostLinks } = getClusterTestAdapter(observer.lab);
  if (!(await pollIgnoringFailures(async () => hasLostLinks?.(observer.host(name)), clusterReactionTimeoutMs)))
    throw new AnomalyError('cluster', `${name} did not detect the link failure`);
  observer.recordMilestone('linkLostMs', `${name} detected the link failure`);
}
