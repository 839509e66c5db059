import { bootRun } from '../../../recipes/runs/snapshot.ts';
import { endFaultsIn } from '../../api/fault.ts';
import { runChapters } from '../../context/run.ts';
import { quietly } from '../../context/session.ts';
import type { ClusterView } from '../../drivers/clusters/cluster-driver.ts';
import type { Resource } from '../../drivers/clusters/inspection.ts';
import { driversFor } from '../../drivers/index.ts';
import { LabError } from '../../model/errors.ts';
import { mustRun } from '../../model/must-run.ts';
import { sh } from '../../model/sh.ts';
import { IdleTimer } from './idle-timer.ts';
import { settleService } from './of-service.ts';
import { activeOn, type Scene, type Views } from './scene.ts';

/**
 * Boots the guests that are off, and starts their cluster software.
 * Unlike `lab up`, this clears no failure of a resource, because that would hide the mistake of an agent.
 * @throws RunFailed, CommandFailed, Interrupted
 */
export async function startNodes(scene: Scene): Promise<void> {
  const { context } = scene;
  await scene.forget();
  const quiet = { ...context, session: quietly(context.session) };
  await runChapters(quiet, bootRun(context.chapters(), false), {
    yes: true,
    brief: true,
    mends: true,
    command: 'lab up',
  });
  // lab does not start a cluster that people made, if it runs on no guest.
  const { view, administration } = driversFor(context.lab).cluster;
  const starts = scene.nodes.map(async (node) => {
    const guest = context.hosts.host(node);
    if (administration && !(await view(guest))) await mustRun(guest, sh(administration.leave[1]));
  });
  await Promise.all(starts);
}

/** A node is not in the cluster, although lab has waited for it. */
class NodeMissing extends LabError {}

/**
 * How often lab starts the nodes after one fault. A fencing that the fault has caused may come after the first time.
 */
const mostStarts = 3;

/**
 * Ends all faults, and brings back each node.
 * @param steadyMs how long the cluster must then stay whole
 * @returns the resources that do not run afterwards
 * @throws LabError
 */
export async function repair(scene: Scene, steadyMs = 0): Promise<readonly Resource[]> {
  await endFaultsIn(scene.context);
  for (let starts = 1; ; starts++) {
    const views = await afterFencing(scene);
    const isComplete = (node: string) => scene.nodes.every((other) => views.get(node)?.online.includes(other));
    if (!scene.nodes.every(isComplete)) await startNodes(scene);
    try {
      return await settle(scene, scene.running, steadyMs);
    } catch (error) {
      if (!(error instanceof NodeMissing) || starts === mostStarts) throw error;
    }
  }
}

/** Waits until the nodes that answer agree on who is in the cluster, and have nobody left to fence. */
async function afterFencing(scene: Scene): Promise<Views> {
  const idle = new IdleTimer(scene);
  for (;;) {
    const views = await scene.look();
    const memberships = new Set([...views.values()].map(({ online }) => String(online.toSorted())));
    const isClean = [...views.values()].every(({ unclean = [] }) => unclean.length === 0);
    if ((memberships.size <= 1 && isClean) || (await idle.ms(views)) > 5000) return views;
    await scene.pause();
  }
}

/**
 * Waits until all nodes are in the cluster, these resources are active, and the cluster is idle.
 * @param steadyMs how long that must last
 * @returns the resources that are not active when the cluster has given up
 * @throws LabError if a node stays away; Interrupted
 */
export async function settle(scene: Scene, wanted = scene.running, steadyMs = 0): Promise<readonly Resource[]> {
  if (scene.service) return settleService(scene, scene.service).then(() => []);
  const idle = new IdleTimer(scene);
  const absentIn = (view?: ClusterView) => scene.nodes.filter((node) => !view?.online.includes(node));
  const patienceMs = Math.max(10_000, ...wanted.map(({ reactsWithinMs }) => reactsWithinMs));
  for (let wholeSince: number | undefined; ;) {
    const views = await scene.look();
    const [node, view] = [...views].find(([, { quorate }]) => quorate) ?? [];
    const absent = absentIn(view);
    const missing = wanted.filter((resource) => !view || activeOn(view, resource).length === 0);
    const isWhole = node !== undefined && absent.length + missing.length === 0 && (await scene.isIdle(node));
    // Two looks must agree, because the cluster may not have begun to act at the first one.
    if (isWhole && wholeSince !== undefined && Date.now() - wholeSince >= steadyMs) return [];
    wholeSince = isWhole ? (wholeSince ?? Date.now()) : undefined;
    await scene.pause();
    if (isWhole || (await idle.ms(views)) < patienceMs) continue;
    if (absent.length === 0) return missing;
    throw new NodeMissing([`the cluster lacks ${absent.join(' and ')}`, ...(view?.failed ?? [])].join('; '));
  }
}
