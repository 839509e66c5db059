import { asArgument } from '../../../model/sh.ts';
import type { Observation } from '../cluster-driver.ts';
import { administration } from './administration.ts';
import { fencingGap, sayGap } from './can-fence.ts';
import { crmMon } from './crm-mon.ts';
import { eventIn } from './events.ts';
import { runningCluster } from './fencing-steps.ts';
import { isConfiguredNode, rejoined } from './rejoin.ts';
import waitUntilIdle from './wait-until-idle.sh';

/** How lab looks at a Pacemaker, and disturbs it. It does not matter who made the cluster. */
export const observation: Observation = {
  view: crmMon,
  eventIn,
  administration,
  settled: asArgument(waitUntilIdle),
  lostLinks: async (guest) => /\sdisconnected$/m.test((await guest.read(['corosync-cfgtool', '-s'])).stdout),

  // `stonith_admin --fence` powers a node off. The default timeout of two minutes is too short for a slow host, so `-t` sets 600 s.
  fence: (node, operation) => ['stonith_admin', operation === 'off' ? '--fence' : '--reboot', node, '-t', '600'],

  async whyCannotFence(readers, lab, agents, answering) {
    const state = await crmMon(readers.host);
    const gap = state && (await fencingGap(runningCluster(readers, lab, agents, state, answering)));
    return gap && sayGap(gap);
  },

  isNode: isConfiguredNode,
  rejoin: rejoined,
};
