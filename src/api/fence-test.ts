import { chapterIds } from '../model/ids.ts';
import { selectChaptersById } from '../../recipes/runs/up.ts';
import { withLabContext } from '../labs/open.ts';
import { type CommonRunOptions, runChapters } from './run-chapters.ts';
import { emitNotice, type Session } from '../labs/session.ts';
import { filterLabToNodes } from '../config/nodes.ts';
import { readClusterProblems } from '../drivers/cluster-health.ts';
import { isDomainAlive } from '../drivers/hypervisors/hypervisor-driver.ts';
import { getDrivers } from '../drivers/index.ts';
import { readIfReachable, LabError, RefusedError } from '../model/errors.ts';
import { formatProblemFix, listErrors, listFencingProblems } from '../drivers/clusters/problems.ts';
import type { LabContext } from '../labs/context.ts';
import { buildUpChapters } from './up-chapters.ts';
import { advise, labCommand, labUp } from '../model/hint.ts';

/**
 * Sends a no-op request from each guest to the fence daemon, even if the test passed before. No guest is fenced.
 * @throws LabError if a running cluster's devices cannot fence a node, or any error from `runChapters`
 */
export async function runNoOpFenceTest(session: Session, options: CommonRunOptions = {}): Promise<void> {
  const runOptions = { ...options, rerunVerifications: true, command: labCommand('fence-test') };
  await withLabContext(session, async (context) => {
    await assertGuestsRunning(context);
    await runChapters(context, selectChaptersById(buildUpChapters(context), [chapterIds.fenceTest]), runOptions);
    await assertClusterCanFence(context);
  });
}

/** @throws RefusedError if all the guests are off, which repeating the test would not change */
async function assertGuestsRunning({ lab, hosts }: LabContext): Promise<void> {
  const { readState } = getDrivers(lab).hypervisor;
  const states = await Promise.all(lab.guests.map((guest) => readState(hosts.host(guest.host), guest)));
  if (states.some(isDomainAlive)) return;
  throw new RefusedError(`no guest of ${lab.name} is running`, advise('to start the lab, run: ', labUp));
}

/** Checks the cluster's fence devices, whose options may differ from those used by the test. */
async function assertClusterCanFence({ lab, hosts, session }: LabContext): Promise<void> {
  const on = (name: string) => hosts.host(name);
  const nodes = filterLabToNodes(lab).guests.map(({ name }) => on(name));
  const views = await Promise.all(nodes.map((node) => readIfReachable(() => getDrivers(lab).cluster.view(node))));
  const host = nodes.find((node, n) => views[n] && (views[n].nodes?.includes(node.name) ?? true));
  if (!host) return;
  const problems = await readClusterProblems(lab, { host, on }, { view: views[nodes.indexOf(host)] });
  const [cause] = listFencingProblems(problems);
  if (cause)
    throw new LabError(
      `the guests can reach the fence daemon, but ${cause.message}`,
      cause.fix && formatProblemFix(cause.fix, lab.guests),
    );
  for (const { message, fix } of listErrors(problems))
    emitNotice(session, advise(`the cluster is not healthy: ${message}; `, formatProblemFix(fix, lab.guests)));
}
