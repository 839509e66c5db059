import { sh } from '../../model/sh.ts';
import { buildUserScriptCommand, userCommandTimeoutMs } from '../../steps/user-script.ts';
import { assertDefined } from '../../util/assert-defined.ts';
import { assertExited, assertSucceeded, runOrThrow } from '../../util/run-or-throw.ts';
import { getClusterTestAdapter } from '../clusters/index.ts';
import type { FormerPrimary } from '../verdict/rejoin.ts';
import type { ClusterUnderTest } from '../observer/cluster-under-test.ts';
import type { ClusterSample } from '../history/fault-history.ts';

/**
 * Runs `cluster.rejoin` on former primaries, then lets the cluster try to start their instances again.
 * @throws LabError if a command fails
 */
export async function rejoinFormerPrimaries(
  { context: { lab, hosts } }: ClusterUnderTest,
  primaries: readonly FormerPrimary[],
  { reported }: ClusterSample,
): Promise<void> {
  for (const guest of new Set(primaries.map((primary) => primary.guest)))
    for (const text of lab.cluster.rejoin ?? []) {
      const { argv, input } = buildUserScriptCommand(text);
      const outcome = await hosts.host(guest).run(argv, { input, timeoutMs: userCommandTimeoutMs });
      assertSucceeded(guest, assertExited(guest, outcome, 'cluster.rejoin'), 'cluster.rejoin');
    }
  const cleanUp = assertDefined(getClusterTestAdapter(lab).administration?.cleanUp, 'Pacemaker');
  // A node's failures are cleared anyway when it leaves the cluster.
  for (const instance of primaries.filter(({ guest }) => reported.out[guest] === undefined))
    await runOrThrow(hosts.host(instance.guest), sh(cleanUp(instance)));
}
