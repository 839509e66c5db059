import type { Primitive } from '../../drivers/clusters/inspection.ts';
import { Unreachable } from '../../model/errors.ts';
import { settle } from '../failover/repair.ts';
import { isFailure } from '../tests/fresh.ts';
import { type AgentUnderTest, CannotGoOn, DoesNotApply, BrokenRule } from './agent.ts';
import type { CheckRun, Chosen } from './conformance-run.ts';
import { Rig } from './banned-resource.ts';
import type { AgentSituation } from './situation.ts';
import { agentSituations } from './situations/all.ts';

/** One situation for one primitive. */
interface Turn {
  readonly primitive: Primitive;
  readonly name: string;
  readonly situation: AgentSituation;
}

/** The situations in which nothing of a group runs come first. Then lab works through the group from its beginning. */
function turnsOf(run: CheckRun, { resource, primitives }: Chosen): readonly Turn[] {
  const wanted = Object.entries(agentSituations).filter(
    ([name, { needs }]) => run.wants(name) && (needs !== 'promotion' || resource.isPromotable),
  );
  const turns = resource.primitives
    .filter(({ id }) => primitives.includes(id))
    .flatMap((primitive) => {
      const { id, agent } = primitive;
      if (typeof agent === 'string' && wanted.length > 0) run.leaveOut(`the agent of ${id}`, agent);
      return typeof agent === 'object' ? wanted.map(([name, situation]) => ({ primitive, name, situation })) : [];
    });
  return [
    ...turns.filter(({ situation }) => situation.isAlone),
    ...turns.filter(({ situation }) => !situation.isAlone),
  ];
}

/** Takes the agents of a resource through their situations. The cluster has the resource back afterwards. */
export async function checkAgents(run: CheckRun, chosen: Chosen): Promise<void> {
  const ended = new Set<Primitive>();
  let rig: Rig | undefined;
  const close = async () => {
    await rig?.close(run.isSpoiled && run.canRestore);
    rig = undefined;
  };
  const turns = turnsOf(run, chosen);
  try {
    for (const turn of turns) {
      const { primitive, situation } = turn;
      if (ended.has(primitive)) continue;
      if (run.isSpoiled) await close();
      await run.freshen();
      const agent = async () => {
        if (!rig) await (rig = new Rig(run.scene, run.stage, chosen.resource)).holdBack();
        return rig.agentOf(primitive, situation.isAlone ?? false);
      };
      const why = await take(run, turn, agent, () => rig?.isReady ?? false);
      if (why === undefined) continue;
      ended.add(primitive);
      if (turns.findLast((one) => one.primitive === primitive) !== turn)
        run.leaveOut(`further situations of the agent of ${primitive.id}`, why);
    }
  } catch (error) {
    run.isSpoiled = true;
    throw error;
  } finally {
    await close();
  }
  if (turns.length > 0 && !run.isSpoiled) run.isSpoiled = (await settle(run.scene)).length > 0;
}

/** Plays one situation, and notes its result. @returns why the other situations of this primitive make no sense */
async function take(run: CheckRun, turn: Turn, agentOf: () => Promise<AgentUnderTest>, isRigReady: () => boolean) {
  const { primitive, name, situation } = turn;
  const subject = `${primitive.id}: ${situation.says}`;
  const from = Date.now();
  const add = (verdict: 'ok' | 'failed' | 'warning', why?: string) => {
    const says = why === undefined ? subject : `${subject}: ${why}`;
    run.add({ resource: primitive.id, situation: name, verdict, says, source: situation.source }, from);
  };
  run.options.onDoing(subject);
  let agent: AgentUnderTest | undefined;
  try {
    agent = await agentOf();
    agent.warnings.length = 0;
    if (situation.needs === 'processes' && (await agent.running()).length === 0) {
      // An address or a mount is known to have no processes. Any other resource may have some that lab does not see.
      if ((await agent.added()).length === 0)
        run.leaveOut(situation.title, `the start of ${agent.id} leaves no process`);
      return undefined;
    }
    await situation.play(agent);
    if (agent.warnings.length === 0) add('ok');
    else add('warning', agent.warnings.join('; '));
    return undefined;
  } catch (error) {
    if (error instanceof DoesNotApply) return undefined;
    if (!isFailure(error) || error.exitCode !== 1) throw error;
    run.isSpoiled = true;
    if (error instanceof CannotGoOn) {
      add('warning', error.message);
      return 'see the warning';
    }
    if (error instanceof BrokenRule) add(error.verdict, error.message);
    else if (error instanceof Unreachable) add('failed', `lab lost the guest meanwhile: ${error.message}`);
    else run.leaveOut(`${situation.title} of ${primitive.id}`, error.message);
    if (situation.isBasic === true || !isRigReady()) return 'start and stop must work first';
    if (error instanceof BrokenRule && !situation.isAlone && (await agent?.recovers())) run.isSpoiled = false;
    return undefined;
  }
}
