import type { Lab } from '../../../config/lab.ts';
import type { Readers } from '../../../model/step.ts';

/** Tells that the cluster has no quorum, or that votes of guests are missing. Undefined if all guests vote. */
export async function missingQuorum({ host }: Readers, lab: Lab): Promise<string | undefined> {
  const { stdout, stderr } = await host.read(['corosync-quorumtool', '-s']);
  const votes = Number(/^Total votes:\s*(\d+)/m.exec(stdout)?.[1] ?? 0);
  if (!/^Quorate:\s*Yes/m.test(stdout)) return `not quorate${stderr ? ` (${stderr.trim()})` : ''}`;
  return votes < lab.guests.length ? `${votes} of ${lab.guests.length} votes` : undefined;
}
