import type { Lab } from '../../../../config/lab.ts';
import { readUnitState } from '../../../../facts/unit-state.ts';
import type { HostName } from '../../../../model/host.ts';
import type { HostReaders, Task } from '../../../../model/step.ts';
import { waitForCondition } from '../../../../steps/task.ts';
import { isLargeCluster } from './large-cluster.ts';
import { diagnoseWith } from '../../../../steps/diagnostics.ts';

/** Returns a message if the cluster is not quorate or votes are missing, or undefined if all guests are voting. */
export async function readQuorumProblem({ host }: HostReaders, lab: Lab): Promise<string | undefined> {
  const { stdout, stderr } = await host.read(['corosync-quorumtool', '-s']);
  const votes = Number(/^Total votes:\s*(\d+)/m.exec(stdout)?.[1] ?? 0);
  if (!/^Quorate:\s*Yes/m.test(stdout)) return `not quorate${stderr ? ` (${stderr.trim()})` : ''}`;
  return votes < lab.guests.length ? `${votes} of ${lab.guests.length} votes` : undefined;
}

/**
 * Waits for quorum. A few containers that start together can skip the wait: they find each other within 3 s, and
 * Pacemaker takes 4 s to make its first decision. A node joining a running cluster must become a member first, or
 * it would elect itself.
 */
export function waitForQuorum(on: HostName, lab: Lab): Task {
  const settle = { timeoutMs: 90_000, diagnose: diagnoseWith(['corosync-quorumtool', '-s']) };
  if (lab.guestCapabilities.mayStall || isLargeCluster(lab))
    return waitForCondition('Wait for quorum', settle, (readers) => readQuorumProblem(readers, lab));
  // corosync only brings a link up after two ping replies.
  return waitForCondition(
    'Wait for quorum if Pacemaker is already running',
    { ...settle, startsSlowly: true },
    async (readers) => {
      const problem = await readQuorumProblem(readers, lab);
      if (problem === undefined) return undefined;
      for (const { name } of lab.guests)
        if (!(await readUnitState(readers.on(name), 'pacemaker')).isOff) return problem;
      return undefined;
    },
  );
}
