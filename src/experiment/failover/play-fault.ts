import { setTimeout } from 'node:timers/promises';
import { beginFaultIn } from '../../api/fault.ts';
import { assertGoesOn } from '../../context/session.ts';
import type { ClusterView } from '../../drivers/clusters/cluster-driver.ts';
import type { Resource } from '../../drivers/clusters/inspection.ts';
import { faultNamed } from '../../faults/all.ts';
import { type Fault, takesResource } from '../../faults/fault.ts';
import { LabError } from '../../model/errors.ts';
import { sayEvent, type TimedEvent } from '../../report/events.ts';
import { Anomaly, type Stage } from '../experiment.ts';
import { isFailure } from '../tests/fresh.ts';
import { reactionOfService } from './of-service.ts';
import { type Outcome, reactionTo } from './reaction.ts';
import { repair } from './repair.ts';
import { activeOn, type Scene } from './scene.ts';
import { PowerObserver } from './still-active.ts';
import { filterAsync } from '../../model/at-once.ts';

/** The words that follow `lab fault`: the name of a fault, its guest or resource, and further arguments. */
export type FaultWords = readonly [name: string, target: string, ...others: string[]];

/** A fault did not begin, or had no effect. So it has proven nothing. */
export class NotTried extends LabError {}

/** What a fault has done to a cluster. */
export interface FaultResult {
  /** For each resource that the fault has hit, and for each other one that has failed. */
  readonly outcomes: ReadonlyMap<Resource, Outcome>;
  /** What went wrong with the clients, or with the cluster as a whole. */
  readonly wrong?: string;
}

/** How long a fault lasts to which the cluster need not react, in milliseconds. */
const mayMoveMs = 15_000;

/**
 * The rules of a failover. lab begins faults of one kind, judges the resources and the clients,
 * and only then repairs the cluster.
 * After a mistake, lab repairs nothing.
 * @param judge judges the clients, and throws Anomaly
 * @throws NotTried, Interrupted
 */
export async function playFault(scene: Scene, stage: Stage, all: readonly FaultWords[], judge: () => Promise<void>) {
  const fault = faultNamed(all[0]?.[0] ?? '');
  const before = await scene.view();
  const power = await new PowerObserver(scene).begin();
  const { victims, resources } = targetsOf(scene, fault, all, before);
  const at = await begin(scene, stage, all);
  const { reaction = 'may-move', isGentle = false } = fault;
  const outcomes = new Map<Resource, Outcome>();
  if (scene.service) {
    const outcome = await reactionOfService(scene, scene.service, { reaction, victims, at, mayMoveMs });
    for (const resource of scene.running) outcomes.set(resource, outcome);
  } else if (reaction === 'may-move') {
    const { signal } = stage;
    await setTimeout(mayMoveMs, undefined, { signal }).catch(() => assertGoesOn({ signal }));
  } else {
    const hit = { reaction, victims, resources, before, power, at, isTold: isGentle };
    for (const [resource, outcome] of await reactionTo(scene, hit)) outcomes.set(resource, outcome);
  }
  if (isGentle && !scene.service) await addFencing(outcomes, fault, scene, power);

  /** Adds the failed actions of agents to the outcomes. @returns whether all is well */
  function isWell(missing: readonly Resource[] = []): boolean {
    for (const resource of scene.running) {
      const outcome = outcomes.get(resource) ?? { ms: 0 };
      const failures = stage.events().filter((event) => event.at >= at && isOf(resource, event));
      const failure = failures.find((event) => isAgentsMistake(event, fault, victims));
      const isMissing = missing.includes(resource);
      const cause = failure ?? (isMissing || outcome.wrong ? failures.findLast((event) => event.failure) : undefined);
      const wrong = cause ? sayEvent(cause) : (outcome.wrong ?? (isMissing ? `${resource.id} does not come back` : ''));
      if (wrong) outcomes.set(resource, { ...outcome, wrong });
    }
    return [...outcomes.values()].every(({ wrong }) => wrong === undefined);
  }

  try {
    // A client may get no answer while packets are lost, although nothing is wrong.
    if (isWell() && reaction !== 'may-move') await judge();
    if (!isWell()) return { outcomes } satisfies FaultResult;
    stage.tellRepair('lab fault end');
    // The cluster may still lose a node after the fault, because corosync first waits for token and consensus.
    const steadyMs = reaction === 'may-move' ? 2.5 * scene.context.lab.cluster.token : 0;
    if (isWell(await repair(scene, steadyMs))) await judge();
    return { outcomes } satisfies FaultResult;
  } catch (error) {
    if (!isFailure(error) || error.exitCode !== 1) throw error;
    const wrong = error instanceof Anomaly ? error.message : `the cluster does not become whole: ${error.message}`;
    return (isWell() ? { outcomes, wrong } : { outcomes }) satisfies FaultResult;
  }
}

/**
 * Marks the outcomes of a gentle fault as wrong if a guest was fenced. The logs may not tell of the failed stop behind
 * it, because the guest loses its last lines with its power.
 */
async function addFencing(
  outcomes: Map<Resource, Outcome>,
  { breaksResource }: Fault,
  scene: Scene,
  power: PowerObserver,
) {
  if (breaksResource && [...outcomes.keys()].some(({ fencesOnFailure }) => fencesOnFailure)) return;
  const fenced = await filterAsync(scene.nodes, (node) => power.hasEnded(node));
  if (fenced.length === 0) return;
  const wrong = `the cluster fenced ${fenced.join(' and ')}, which it need not do; usually a stop failed there`;
  for (const [resource, outcome] of outcomes) outcomes.set(resource, { ...outcome, wrong: outcome.wrong ?? wrong });
}

/** The guests that these faults hit, and the resources that must react. */
function targetsOf(scene: Scene, fault: Fault, all: readonly FaultWords[], view: ClusterView) {
  const targets = all.map(([, target]) => target);
  if (!takesResource(fault)) {
    const resources = scene.running.filter((one) => activeOn(view, one).some((node) => targets.includes(node)));
    return { victims: targets, resources };
  }
  const isNamed = ({ id }: { readonly id: string }) => targets.includes(id);
  const resources = scene.running.filter((one) => isNamed(one) || one.primitives.some(isNamed));
  return { victims: resources.flatMap((one) => activeOn(view, one).slice(0, 1)), resources };
}

/** @returns when the first fault began, in milliseconds since 1970 @throws NotTried */
async function begin(scene: Scene, stage: Stage, all: readonly FaultWords[]): Promise<number> {
  const at = Date.now();
  for (const [name, ...words] of all) {
    stage.tell(`lab fault ${[name, ...words].join(' ')}`);
    // For example, kill-resource finds no process of an IP address, or the kernel lacks the module for delay.
    const why = await beginFaultIn(scene.context, name, words).then(
      // If a monitor misses a killed server, that is the mistake of the agent, which the wait will show.
      ({ noEffect }) => (faultNamed(name).breaksResource ? undefined : noEffect),
      (error: unknown) => {
        if (!isFailure(error)) throw error;
        return error.message;
      },
    );
    if (why === undefined) continue;
    await repair(scene);
    throw new NotTried(why.replaceAll(/\s*\n\s*/g, '; '));
  }
  return at;
}

const isOf = ({ primitives }: Resource, event: TimedEvent) => primitives.some(({ id }) => id === event.resource);

/** Whether an action has failed that must succeed in spite of the fault. */
export function isAgentsMistake({ failure, guest }: TimedEvent, fault: Fault, victims: readonly string[]): boolean {
  if (!failure) return false;
  const what = `${failure.operation} ${failure.result}`;
  // A broken resource fails its monitor, and demote may say that it does not run.
  if (fault.breaksResource) return !/^(probe|monitor|asyncmon|demote not running)/i.test(what);
  // A guest on which a resource may not run need not have its agent.
  if (fault.isGentle) return !/^probe not installed/i.test(what);
  // The monitor of a replica may fail when the primary is gone.
  return fault.reaction === 'moves' && !victims.includes(guest) && /^(start|stop|promote) /i.test(what);
}
