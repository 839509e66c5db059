import { assertGoesOn } from '../../context/session.ts';
import type { Service } from '../../drivers/clusters/cluster-driver.ts';
import { hasContainers } from '../../drivers/index.ts';
import type { Reaction } from '../../faults/fault.ts';
import { LabError } from '../../model/errors.ts';
import { awaitLeader, awaitWhole, type Look, watchForRivals } from './leadership.ts';
import type { Outcome } from './reaction.ts';
import type { Scene } from './scene.ts';

/** A fault that has begun. Times are in milliseconds. */
interface Begun {
  readonly reaction: Reaction;
  readonly victims: readonly string[];
  readonly at: number;
  /** How long the fault lasts if the service need not react. */
  readonly mayMoveMs: number;
}

function lookAt(scene: Scene, service: Service): Look {
  const { context } = scene;
  let isFirst = true;
  return async () => {
    if (!isFirst) await scene.pause();
    isFirst = false;
    assertGoesOn(context.session);
    return service.view((name) => context.hosts.host(name));
  };
}

/** A sandbox has a slowness of 3 at least, because its machines may be emulated. Containers never are. */
async function slownessOf({ context }: Scene): Promise<number> {
  const slowness = await context.slowness();
  return hasContainers(context.lab) ? Math.max(1, slowness / 3) : slowness;
}

/** Judges a service without Pacemaker while a fault lasts. lab repairs nothing meanwhile. @throws Interrupted */
export async function reactionOfService(scene: Scene, service: Service, begun: Begun): Promise<Outcome> {
  const { reaction, victims, at, mayMoveMs } = begun;
  const look = lookAt(scene, service);
  if (reaction === 'may-move') return { ms: 0, wrong: await watchForRivals(look, mayMoveMs) };
  const deposed = reaction === 'restarts' ? [] : victims;
  return awaitLeader(look, { deposed, at, slowness: await slownessOf(scene) });
}

/** Waits until a service is whole. @throws LabError, Interrupted */
export async function settleService(scene: Scene, service: Service): Promise<void> {
  const wrong = await awaitWhole(lookAt(scene, service), await slownessOf(scene));
  if (wrong !== undefined) throw new LabError(wrong);
}
