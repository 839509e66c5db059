import { whyImpossible } from '../../api/fault.ts';
import type { Resource } from '../../drivers/clusters/inspection.ts';
import { faultNamed } from '../../faults/all.ts';
import { until } from '../../model/until.ts';
import { checkersOf } from '../checkers/of-clients.ts';
import type { RunningClients } from '../clients/start-clients.ts';
import { Anomaly } from '../experiment.ts';
import type { Outcome } from '../failover/reaction.ts';
import { activeOn } from '../failover/scene.ts';
import { type FaultResult, type FaultWords, NotTried, playFault } from '../failover/play-fault.ts';
import { isFailure } from '../tests/fresh.ts';
import type { ConformanceRun } from './conformance-run.ts';
import type { ClusterSituation } from './situation.ts';
import { clusterSituations, serviceSituations } from './situations/all.ts';

/** What a situation has done to one resource. `from` and `to` are in milliseconds since 1970. */
interface Seen extends Partial<Outcome> {
  readonly victim: string;
  readonly from: number;
  readonly to: number;
}

/** Takes resources through the situations of the cluster. One fault counts for all resources that it has hit. */
export class ClusterSituations {
  readonly #run: ConformanceRun;
  /** By the name of the situation and the id of the resource. */
  readonly #seen = new Map<string, Seen>();
  /** The last fault that the cluster has survived, with the resources that it has hit. */
  #last: { readonly words: FaultWords; readonly resources: readonly Resource[] } | undefined;
  #hasPlayed = false;

  constructor(run: ConformanceRun) {
    this.#run = run;
  }

  /** Whether a fault has happened since the last call. */
  hasPlayed(): boolean {
    const answer = this.#hasPlayed;
    this.#hasPlayed = false;
    return answer;
  }

  async test(resource: Resource): Promise<void> {
    const run = this.#run;
    this.#last = undefined;
    for (const [name, situation] of Object.entries(run.scene.service ? serviceSituations : clusterSituations)) {
      if (!run.wants(name)) continue;
      const { title, source } = situation;
      try {
        const key = `${name} ${resource.id}`;
        const { victim, ms, wrong, from, to } = this.#seen.get(key) ?? (await this.#play(name, situation, resource));
        const what = situation.says(victim, resource.isSingle ? 'moves' : 'runs on');
        const result = { resource: resource.id, situation: name, source };
        if (wrong === undefined) run.add({ ...result, verdict: 'ok', says: what, failoverMs: ms }, from, to);
        else run.add({ ...result, verdict: 'failed', says: `${what}: ${wrong}` }, from, to);
      } catch (error) {
        if (!(error instanceof NotTried)) throw error;
        run.leaveOut(title, error.message);
      }
    }
  }

  /** @throws NotTried */
  async #play(name: string, situation: ClusterSituation, resource: Resource): Promise<Seen> {
    const run = this.#run;
    const { scene } = run;
    for (const [fault] of [situation.fault('', resource), ...(situation.afterwards?.('', scene.nodes, []) ?? [])]) {
      const why = whyImpossible(scene.context.lab, faultNamed(fault));
      if (why !== undefined) throw new NotTried(why);
    }
    if (situation.spoils && !run.canRestore) throw new NotTried('lab could not undo the damage on your host');
    await run.freshen();
    const from = Date.now();
    // The way back needs no fault of its own if the situation before it was that fault.
    const last = this.#last?.resources.includes(resource) ? this.#last.words : undefined;
    const isPrepared = situation.afterwards && last && String(last) === String(situation.fault(last[1], resource));
    const [victim] = isPrepared ? [last[1]] : activeOn(await scene.view(), resource);
    if (victim === undefined) {
      run.isSpoiled = true;
      return { victim: 'its guest', from, to: Date.now(), wrong: `${resource.id} is active on no guest` };
    }
    run.options.onDoing(`${resource.id}: ${situation.says(victim, resource.isSingle ? 'moves' : 'runs on')}`);

    let result = isPrepared ? undefined : await this.#playFault([situation.fault(victim, resource)]);
    const then = run.isSpoiled
      ? []
      : (situation.afterwards?.(victim, scene.nodes, activeOn(await scene.view(), resource)) ?? []);
    if (then.length > 0) result = await this.#playFault(then);
    run.isSpoiled ||= situation.spoils === true;

    const time = { victim, from, to: Date.now() };
    // Other resources count only if this very fault has hit them, and all went well for the cluster.
    if (!situation.afterwards && result?.wrong === undefined)
      for (const [other, outcome] of result?.outcomes ?? [])
        if (outcome.guest !== undefined && !outcome.wrong)
          this.#seen.set(`${name} ${other.id}`, { ...time, ...outcome });
    const own = result?.outcomes.get(resource);
    return { ...time, ms: own?.ms, wrong: own?.wrong ?? result?.wrong };
  }

  /** Plays faults while the clients write and read. */
  async #playFault(faults: readonly FaultWords[]): Promise<FaultResult> {
    const run = this.#run;
    const { clients: choices } = run.options;
    this.#last = undefined;
    this.#hasPlayed = true;
    let clients: RunningClients | undefined;
    const judge = async () => {
      const operations = (await clients?.readAll()) ?? [];
      for (const checker of checkersOf(choices)) {
        const [mistake] = (await checker.meanwhile?.(operations)) ?? [];
        if (mistake !== undefined) throw new Anomaly(undefined, `the clients saw: ${mistake}`);
      }
    };
    try {
      // A server may need a moment after the last repair.
      const start = () => (choices ? run.stage.startClients(choices) : Promise.resolve(undefined));
      clients = choices && ((await until(start, 15_000, run.stage.signal)) ?? (await start()));
      const result = await playFault(run.scene, run.stage, faults, judge);
      run.isSpoiled = result.wrong !== undefined || [...result.outcomes.values()].some(({ wrong }) => wrong);
      const [words] = faults;
      if (words && !run.isSpoiled) this.#last = { words, resources: [...result.outcomes.keys()] };
      return result;
    } catch (error) {
      if (!isFailure(error) || error instanceof NotTried || error.exitCode !== 1) throw error;
      run.isSpoiled = true;
      return { outcomes: new Map(), wrong: error.message };
    } finally {
      await clients?.halt();
    }
  }
}
