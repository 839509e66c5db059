import { command } from '../../../model/change.ts';
import { sh } from '../../../model/sh.ts';
import type { Step } from '../../../model/step.ts';
import { type Slot, step } from '../../../steps/step.ts';
import type { StopSteps } from '../cluster-steps.ts';
import confirmOff from './confirm-off.sh';
import { crmMon } from './crm-mon.ts';
import { unitStopped } from './services.ts';

/** After a failed stop of a resource, Pacemaker ends only when its node is fenced. So lab kills it there. */
function managerStopped(slot: Slot): Step {
  const usual = unitStopped('pacemaker').how(slot);
  const kill = command(['sh', '-c', 'systemctl stop --no-block pacemaker; systemctl kill --signal KILL pacemaker'], {
    why: 'kill Pacemaker, because the stop of a resource has failed here',
  });
  return step(usual, async (readers) => {
    const changes = await usual.missing(readers);
    const state = changes.length > 0 ? await crmMon(readers.host) : undefined;
    const isStuck = state?.failed.some((text) => text.includes(`_stop_0 on ${slot.on}:`));
    return isStuck ? [kill, ...changes] : changes;
  });
}

/** How Pacemaker and corosync stop. These steps find nothing to do in a guest without them. */
export const stopSteps: StopSteps = {
  manager: { name: 'pacemaker', how: managerStopped },

  // Pacemaker does not stop before each lost node is fenced, and some fence devices would start the node again.
  offConfirmed(slot, guestsThatAreOff) {
    const title = `Tell Pacemaker on ${slot.on} which nodes are off`;
    const settle = { timeoutMs: 0, hint: `look at: lab ssh ${slot.on} -- crm_mon -1` };
    return step({ ...slot, title, settle, once: true }, async (readers) => {
      const off = await guestsThatAreOff(readers);
      const view = off.length === 0 ? undefined : await crmMon(readers.host);
      // A node that has just lost its power is still online, until the token is over.
      const missed = off.filter((name) => view && [...view.online, ...view.unclean].includes(name));
      if (missed.length === 0) return [];
      return [command(sh(confirmOff, ...missed), { why: `stonith_admin --confirm ${missed.join(', ')}` })];
    });
  },

  membership: unitStopped('corosync'),
};
