import type { Guest, Lab } from '../../../config/lab.ts';
import { command } from '../../../model/change.ts';
import type { Step } from '../../../model/step.ts';
import { awaited, type Slot, step } from '../../../steps/step.ts';
import type { StartWithoutSteps } from '../cluster-steps.ts';
import { allOnline, crmMon } from './crm-mon.ts';
import { unitStarted } from './services.ts';
import { allMounted } from './storage.ts';

/** How corosync and Pacemaker start on some nodes, while the others are off. */
export const startWithoutSteps = (lab: Lab, present: readonly Guest[]): StartWithoutSteps => ({
  membership: unitStarted('corosync'),
  quorum: quorateAtOnce,
  manager: unitStarted('pacemaker'),
  online: (slot) => allOnline(slot, present),
  fenced: (slot) => othersFenced(slot, present),
  mounted: lab.storage && ((slot) => allMounted(slot, present)),
});

function quorateAtOnce(slot: Slot): Step {
  const title = 'Configure corosync not to wait for the other guests';
  const hint = 'without wait_for_all too, more than half of the guests are needed, or one of two';
  // two_node implies wait_for_all: a cluster that starts has no quorum until it has seen all nodes (votequorum(5)).
  const endWait = command(['corosync-cmapctl', '-s', 'quorum.cancel_wait_for_all', 'u8', '1']);
  return step({ ...slot, title, settle: { timeoutMs: 30_000, hint }, foreseen: [endWait] }, async ({ host }) => {
    const { stdout } = await host.read(['corosync-quorumtool', '-s']);
    if (/^Quorate:\s*Yes/m.test(stdout)) return [];
    return [endWait];
  });
}

function othersFenced(slot: Slot, present: readonly Guest[]): Step {
  const settle = { timeoutMs: 180_000, hint: 'to see whether fencing works: lab doctor' };
  return awaited({ ...slot, title: 'Wait until the cluster knows who is off' }, settle, async ({ host }) => {
    const view = await crmMon(host);
    if (!view) return 'pacemaker does not answer';
    const isAbsent = (name: string) => !present.some((guest) => guest.name === name);
    const open = [...view.online, ...view.unclean].filter(isAbsent);
    return open.length > 0 ? `not fenced yet: ${open.join(', ')}` : undefined;
  });
}
