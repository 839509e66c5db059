import type { Guest } from '../../../../config/lab.ts';
import { command } from '../../../../model/change.ts';
import type { Task } from '../../../../model/step.ts';
import { waitForCondition, task } from '../../../../steps/task.ts';
import { readPacemakerState } from '../crm-mon.ts';
import { advise, labCommand } from '../../../../model/hint.ts';

/** Lets the running nodes reach quorum without the absent ones. */
export function ensureWaitForAllCancelled(): Task {
  const title = 'Configure corosync not to wait for absent nodes';
  const hint = 'even without wait_for_all, quorum requires a majority of the nodes (or one node in a two-node cluster)';
  // two_node implies wait_for_all: at startup, there is no quorum until all nodes have been seen (votequorum(5)).
  const cancelWait = command(['corosync-cmapctl', '-s', 'quorum.cancel_wait_for_all', 'u8', '1']);
  return task({ title, waitPolicy: { timeoutMs: 30_000, hint }, expectedChanges: [cancelWait] }, async ({ host }) => {
    const { stdout } = await host.read(['corosync-quorumtool', '-s']);
    if (/^Quorate:\s*Yes/m.test(stdout)) return [];
    return [cancelWait];
  });
}

/** Waits until the cluster has fenced the nodes that are not present. */
export function waitForAbsentNodesFenced(present: readonly Guest[]): Task {
  const settle = { timeoutMs: 180_000, hint: advise('to check that fencing works, run: ', labCommand('doctor')) };
  return waitForCondition('Wait for the absent nodes to be fenced', settle, async ({ host }) => {
    const view = await readPacemakerState(host);
    if (!view) return 'Pacemaker is not responding';
    const isAbsent = (name: string) => !present.some((guest) => guest.name === name);
    const unfenced = [...view.online, ...view.unclean].filter(isAbsent);
    return unfenced.length > 0 ? `not fenced yet: ${unfenced.join(', ')}` : undefined;
  });
}
