import type { ClusterView } from '../../drivers/clusters/cluster-driver.ts';
import type { Resource } from '../../drivers/clusters/inspection.ts';
import type { Reaction } from '../../faults/fault.ts';
import { elapsed } from '../../model/text.ts';
import { IdleTimer } from './idle-timer.ts';
import { activeOn, type Scene, type Views } from './scene.ts';
import { type PowerObserver, stillActive } from './still-active.ts';
import { driversFor } from '../../drivers/index.ts';

/** What has become of a resource that a fault has hit. */
export interface Outcome {
  /** From the fault until the resource was active again, in milliseconds. */
  readonly ms: number;
  /** Where it is active now. */
  readonly guest?: string;
  /** What went wrong, as a sentence. */
  readonly wrong?: string;
}

/** A fault that has begun. */
export interface Hit {
  readonly reaction: Exclude<Reaction, 'may-move'>;
  /** The guests that the fault has hit. */
  readonly victims: readonly string[];
  /** The resources that were active there. */
  readonly resources: readonly Resource[];
  /** The cluster before the fault. */
  readonly before: ClusterView;
  readonly power: PowerObserver;
  /** Whether the cluster learns of the fault at once, and not from a lost token or a monitor. */
  readonly isTold: boolean;
  /** In milliseconds since 1970. */
  readonly at: number;
}

/**
 * Waits until each resource has survived a fault, or cannot any more. lab repairs nothing meanwhile.
 * @throws Interrupted
 */
export async function reactionTo(scene: Scene, hit: Hit): Promise<ReadonlyMap<Resource, Outcome>> {
  const { victims, reaction } = hit;
  const witnesses = reaction === 'moves' ? scene.nodes.filter((node) => !victims.includes(node)) : scene.nodes;
  const outcomes = new Map<Resource, Outcome>();
  const idle = new IdleTimer(scene);
  // corosync needs little more than two tokens.
  const noticedWithinMs = 60_000 + 10 * scene.context.lab.cluster.token;
  for (let isNoticed = false; ;) {
    const views = await scene.look(witnesses);
    isNoticed ||= hasNoticed(views, hit);
    const isHandled = isNoticed && [...views.values()].every(({ unclean = [] }) => unclean.length === 0);
    // Only a monitor notices a dead server, so that wait counts from the fault on.
    if (!isNoticed && reaction !== 'restarts' && Date.now() - hit.at < noticedWithinMs) idle.restart();
    const idleMs = witnesses.length === 0 ? Infinity : await idle.ms(views);
    for (const resource of hit.resources.filter((one) => !outcomes.has(one))) {
      const ms = Date.now() - hit.at;
      // A clone runs elsewhere anyway. It has survived only if it still does when the cluster has dealt with the fault.
      const mayJudge = resource.isSingle && reaction !== 'restarts' ? true : isHandled;
      const survived = mayJudge ? await survival(scene, hit, resource, views) : undefined;
      const monitorMs = reaction === 'restarts' ? Math.max(...resource.primitives.map((p) => p.monitorMs ?? 0)) : 0;
      if (survived) outcomes.set(resource, { ms, ...survived });
      else if (idleMs > resource.reactsWithinMs + monitorMs)
        outcomes.set(resource, { ms, wrong: whyNot(resource, hit, views, isNoticed) });
    }
    if (outcomes.size === hit.resources.length && (isHandled || idleMs > 5000)) return outcomes;
    await scene.pause();
  }
}

/** Whether the cluster knows of the fault. */
function hasNoticed(views: Views, { reaction, victims, before, isTold }: Hit): boolean {
  const all = [...views.values()];
  if (reaction === 'restarts')
    return all.some(({ failed = [] }) => failed.some((one) => !before.failed?.includes(one)));
  if (isTold) return true;
  // The guest that was cut off may win the split. If both sides have fenced each other, nobody answers.
  const losers = reaction === 'one-side-wins' ? before.online : victims;
  return all.length === 0 || all.some(({ online }) => losers.some((loser) => !online.includes(loser)));
}

/** Undefined as long as the resource is not where it must be. */
async function survival(scene: Scene, hit: Hit, resource: Resource, views: Views) {
  const { reaction, victims, before, power } = hit;
  // Each guest knows best what runs on it.
  const holders = [...views].flatMap(([node, view]) => (activeOn(view, resource).includes(node) ? node : []));
  const heir = holders.find((node) => !victims.includes(node));
  if (heir !== undefined) {
    const former = resource.isSingle ? activeOn(before, resource).filter((node) => node !== heir) : [];
    for (const node of former) {
      const proof = await stillActive(scene, power, resource, node);
      const state = resource.isPromotable ? 'is promoted' : 'runs';
      if (proof) return { guest: heir, wrong: `${resource.id} ${state} on ${heir}, and still on ${node}: ${proof}` };
    }
    return { guest: heir };
  }
  const [holder] = holders;
  if (holder === undefined || reaction === 'moves') return undefined;
  if (reaction === 'restarts') return (await scene.isIdle(holder)) ? { guest: holder } : undefined;
  // The guest has won the split if all others have lost their power.
  const others = scene.nodes.filter((node) => node !== holder);
  const haveEnded = await Promise.all(others.map((node) => power.hasEnded(node)));
  const isAlone = others.every((node) => views.get(holder)?.off?.includes(node));
  // A guest that fences itself keeps its domain.
  const { keepsDomain = false } = driversFor(scene.context.lab).fencing;
  return isAlone && (keepsDomain || haveEnded.every(Boolean)) ? { guest: holder } : undefined;
}

/** Tells why a resource has not survived. */
function whyNot(resource: Resource, { reaction, victims, before, at }: Hit, views: Views, isNoticed: boolean): string {
  const { id, isPromotable, forbidden } = resource;
  if (!isNoticed) return `the cluster did not notice it within ${elapsed(Date.now() - at)}`;
  const view = [...views.values()].find(({ quorate }) => quorate);
  const unclean = view?.unclean ?? [];
  const reasons = [
    ...(views.size === 0 ? ['no other guest is in the cluster'] : []),
    ...(views.size > 0 && !view ? ['the others have no quorum'] : []),
    ...(unclean.length > 0 ? [`the cluster cannot fence ${unclean.join(' and ')}`] : []),
    ...(view?.switchedOff ?? []).map(({ says }) => says),
    ...(before.standby ?? []).map((node) => `${node} is in standby`),
    ...forbidden.map((text) => `it ${text}`),
    ...(view?.failed ?? []).filter((text) => resource.primitives.some((one) => text.startsWith(one.id))),
  ];
  const state = isPromotable ? 'is promoted' : 'runs';
  const where = reaction === 'moves' ? `no guest besides ${victims.join(' and ')}` : 'no guest';
  return [`${id} ${state} on ${where}`, reasons.join('; ')].filter(Boolean).join(': ');
}
